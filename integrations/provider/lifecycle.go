package provider

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// How often `apply` tries a write. It tries again if the write's condition fails although the resource is still as the plan
// saw it.
const maxRounds = 5

var roundPause = client.Backoff{First: 50 * time.Millisecond, Max: time.Second}

var errExists = errors.New("it exists. Nothing was written. To manage it here, import it")

// lifecycle implements the plugin framework's resource interface for any kind.
type lifecycle struct {
	kind
	cluster
}

// cluster is what the resources of one provider block share.
type cluster struct {
	api    *client.Manage
	owners *owners
	// isUnreachable is set once a preview has failed to reach the cluster. The plan then skips all further previews.
	isUnreachable *atomic.Bool
}

var (
	_ resource.ResourceWithConfigure      = (*lifecycle)(nil)
	_ resource.ResourceWithValidateConfig = (*lifecycle)(nil)
	_ resource.ResourceWithModifyPlan     = (*lifecycle)(nil)
	_ resource.ResourceWithImportState    = (*lifecycle)(nil)
)

func (l *lifecycle) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + l.name
}

func (l *lifecycle) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = l.schema
}

func (l *lifecycle) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	l.cluster, _ = req.ProviderData.(cluster)
}

func (l *lifecycle) ValidateConfig(_ context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	config := objectOf(req.Config.Raw)
	// Record this for ignoresAll. OpenTofu validates a resource just before it plans it, and only that call sees the
	// configuration before `ignore_changes` is applied.
	if id, hasID := config["instance_id"]; hasID && id == nil && l.owners != nil {
		l.owners.omitsInstanceID.Store(textOf(config["name"]), true)
	}
	for name, form := range l.forms {
		if !plain.IsKnown(config[name]) {
			continue
		}
		if _, err := form(config[name], config); err != nil {
			resp.Diagnostics.AddAttributeError(path.Root(name), "Invalid "+name, printable(err.Error()))
		}
	}
}

// Read keeps the state's spelling of each attribute whose meaning has not changed.
func (l *lifecycle) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	n := notesOf(ctx, req.Private, &resp.Diagnostics)
	prior := n.revealed(req.State.Raw)
	fresh, err := l.read(ctx, l.api, prior)
	switch {
	case err != nil:
		addError(&resp.Diagnostics, "Cannot read "+l.describe(prior), err)
	case fresh == nil:
		resp.State.RemoveResource(ctx)
	default:
		l.owners.noteState(l.owns(prior))
		changed, withholder := l.differences(prior, fresh.attributes), n.Withheld.Withholder()
		if checksums, hasHidden := fresh.attributes[hiddenName]; hasHidden {
			changed[hiddenName] = tokensOf(membersOf(checksums), withholder)
		}
		resp.State.Raw = withholder.With(req.State.Raw, changed)
		n.Withheld = withholder.Table(plain.Of(resp.State.Raw))
		n.Adopted.addAddresses(prior, fresh.attributes)
		n.save(ctx, resp.Private, &resp.Diagnostics)
	}
}

func (l *lifecycle) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	seed := object{l.key: req.ID}
	if l.imported != nil {
		seed = l.imported(req.ID)
	}
	var fresh *found
	_, err := l.forms[l.key](seed[l.key], seed)
	if err == nil {
		fresh, err = l.read(ctx, l.api, seed)
	}
	if err == nil && fresh == nil {
		err = errors.New("it does not exist")
	}
	if err != nil {
		addError(&resp.Diagnostics, "Cannot import "+l.describe(seed), err)
		return
	}
	state := object{l.key: seed[l.key]}
	for name, value := range fresh.attributes {
		// Omit optional attributes that have their default value, as a configuration would.
		attribute := l.schema.Attributes[name]
		if attribute.IsComputed() || attribute.IsRequired() || !l.meanTheSame(name, nil, value, seed) {
			state[name] = value
		}
	}
	resp.State.Raw = plain.As(l.schema.Type().TerraformType(ctx), state)
	notes{Adopted: adoptedByImport(state)}.save(ctx, resp.Private, &resp.Diagnostics)
}

func (l *lifecycle) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	config := objectOf(req.Config.Raw)
	result, err := l.apply(ctx, nil, config)
	if err != nil {
		addError(&resp.Diagnostics, "Cannot create "+l.describe(config), err)
		return
	}
	resp.State.Raw = l.finish(req.Plan.Raw, result, &resp.Diagnostics)
}

func (l *lifecycle) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	n := notesOf(ctx, req.Private, &resp.Diagnostics)
	prior := n.revealed(req.State.Raw)
	var result written
	planned, err := l.planned(n.revealed(req.Plan.Raw), objectOf(req.Config.Raw), prior)
	if err == nil {
		result, err = l.change(ctx, n, n.Adopted.ownPart(prior, planned), planned)
	}
	left := notes{Adopted: n.Adopted, Withheld: n.Withheld}
	if err == nil {
		left = notes{Adopted: n.Adopted.after(planned, objectOf(req.Config.Raw)), Withheld: n.Withheld.UsedBy(plain.Of(req.Plan.Raw))}
		left.Adopted.Files = left.Adopted.Files && !l.leaves(prior, planned)
	}
	left.save(ctx, resp.Private, &resp.Diagnostics)
	if err != nil {
		addError(&resp.Diagnostics, "Cannot change "+l.describe(prior), err)
		return
	}
	resp.State.Raw = l.finish(req.Plan.Raw, result, &resp.Diagnostics)
}

// planned returns the configuration as the plan has shown it. The configuration that Update receives is not enough, because
// `ignore_changes` has not been applied to it.
func (l *lifecycle) planned(plan, config, prior object) (object, error) {
	if l.checkPlan != nil {
		if err := l.checkPlan(plan, config, prior); err != nil {
			return nil, err
		}
	}
	result := object{}
	for name, value := range plan {
		if (name == "value" || name == "data") && plain.IsKnown(value) {
			if at := plain.StrayNull(value, config[name], prior[name]); at != "" {
				return nil, fmt.Errorf("ignore_changes can't keep %s%s, because its type can't hold what the cluster has. "+
					"Nothing was written. Correct the data there, or ignore all of %[1]s", name, at)
			}
		}
		if l.schema.Attributes[name].IsWriteOnly() || !plain.IsKnown(value) {
			value = config[name]
		}
		result[name] = value
	}
	return result, nil
}

func (l *lifecycle) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	n := notesOf(ctx, req.Private, &resp.Diagnostics)
	prior := n.revealed(req.State.Raw)
	notes{Adopted: n.Adopted, Withheld: n.Withheld}.save(ctx, resp.Private, &resp.Diagnostics)
	own := n.Adopted.ownPart(prior, n.Successor)
	var result written
	err := l.expectSuccessor(ctx, own, n.Successor)
	if err == nil {
		result, err = l.change(ctx, n, own, nil)
	}
	if err != nil {
		addError(&resp.Diagnostics, "Cannot remove "+l.describe(prior), err)
	}
	addWarnings(&resp.Diagnostics, result.warnings)
}

// change updates or removes a resource. It refuses if that would empty a place that another resource of this apply owns.
func (l *lifecycle) change(ctx context.Context, n notes, prior, config object) (written, error) {
	end, err := l.owners.beginRemoval(l.removedBy(prior, config), l.ownerOf(cmp.Or(n.Ticket, rand.Text()), prior, config))
	if err != nil {
		return written{}, err
	}
	defer end()
	return l.apply(ctx, prior, config)
}

// apply creates a resource if `prior` is nil, and removes it if `config` is nil.
//
// `prior` is what the plan has seen. The resource is read again and compared with it, and the write is conditional on the
// version of that read. The plan's own version would not do: a node can look back only so many versions, and a lease from
// DHCP changes a host's version.
func (l *lifecycle) apply(ctx context.Context, prior, config object) (result written, err error) {
	// An interrupt must not cut a write off, or the state would miss it. The client has its own time limit.
	ctx = context.WithoutCancel(ctx)
	c := change{key: textOf(prior[l.key]), priorKey: textOf(prior[l.key]), config: config}
	if config != nil {
		c.key, c.leaves = textOf(config[l.key]), prior != nil && l.leaves(prior, config)
		if c.wanted, err = l.canonical(config); err != nil {
			return written{}, err
		}
	}
	for round := range maxRounds {
		client.Sleep(ctx, roundPause.After(round))
		if prior != nil {
			if c.before, err = l.read(ctx, l.api, prior); err != nil || (c.before == nil && config == nil) {
				return written{}, err
			}
			if err = l.expectUnchanged(prior, c.before); err != nil {
				return written{}, err
			}
		}
		result, err = l.write(ctx, l.api, c)
		if !client.HasStatus(err, http.StatusPreconditionFailed) || errors.Is(err, client.ErrUnknownOutcome) {
			return result, err
		}
		if prior == nil || c.leaves {
			// The resource to be created may exist by now. If it does not, a host's condition on its data has failed, so try
			// again.
			if present, err := l.read(ctx, l.api, config); err != nil || (present != nil && present.version != 0) {
				return written{}, cmp.Or(err, errExists)
			}
		}
	}
	return written{}, errors.New("others keep changing it. Nothing was written. Apply again")
}

func (l *lifecycle) expectUnchanged(prior object, fresh *found) error {
	const advice = "Nothing was written. Make a new plan, which shows the change"
	if fresh == nil {
		return errors.New("it was removed after the plan. " + advice)
	}
	// When OpenTofu removes a tainted resource, it does not pass the private state. The withheld values are then unknown, so
	// assume that they are unchanged.
	prior = membersOf(plain.Assumed(prior, fresh.attributes))
	if changed := slices.Sorted(maps.Keys(l.differences(prior, fresh.attributes))); len(changed) > 0 {
		return fmt.Errorf("it has changed after the plan: %s. %s", strings.Join(changed, ", "), advice)
	}
	return nil
}

// finish returns the new state. It has the planned values, so that a later change by others shows as drift.
func (l *lifecycle) finish(plan tftypes.Value, result written, diagnostics *diag.Diagnostics) tftypes.Value {
	planned, computed := objectOf(plan), object{}
	for name, value := range planned {
		if !plain.IsKnown(value) {
			computed[name] = result.computed[name]
		}
	}
	addWarnings(diagnostics, result.warnings)
	if result.incomplete != nil {
		addError(diagnostics, "A step has failed after writing "+l.describe(planned), result.incomplete)
	}
	return plain.With(plan, computed)
}
