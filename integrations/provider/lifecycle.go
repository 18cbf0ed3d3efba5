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

// maxAttempts limits how often `apply` tries a write. A write's condition can fail because of a change that the resource ignores,
// such as a new DHCP lease. `apply` then reads the resource again, and retries.
const maxAttempts = 5

var attemptBackoff = client.Backoff{First: 50 * time.Millisecond, Max: time.Second}

var errExists = errors.New("it already exists. Nothing was written. To manage it with this resource, import it")

// lifecycle implements the plugin framework's resource interface for any kind.
type lifecycle struct {
	kind
	cluster
}

// cluster has the client and the bookkeeping that all resources of one provider block share.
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
		l.owners.omitsInstanceID.Store(asString(config["name"]), true)
	}
	for name, normalize := range l.normalizers {
		if !plain.IsKnown(config[name]) {
			continue
		}
		if _, err := normalize(config[name], config); err != nil {
			resp.Diagnostics.AddAttributeError(path.Root(name), "Invalid "+name, printable(err.Error()))
		}
	}
}

// Read keeps the state's spelling of each attribute whose meaning has not changed.
func (l *lifecycle) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	private := loadPrivateData(ctx, req.Private, &resp.Diagnostics)
	prior := private.revealed(req.State.Raw)
	fresh, err := l.read(ctx, l.api, prior)
	switch {
	case err != nil:
		addError(&resp.Diagnostics, "Cannot read "+l.describe(prior), err)
	case fresh == nil:
		resp.State.RemoveResource(ctx)
	default:
		l.owners.recordRefreshed(l.owns(prior))
		changed, withholder := l.differences(prior, fresh.attributes), private.Withheld.Withholder()
		if checksums, hasHidden := fresh.attributes[hiddenAttributeName]; hasHidden {
			changed[hiddenAttributeName] = withholdChecksums(asObject(checksums), withholder)
		}
		resp.State.Raw = withholder.With(req.State.Raw, changed)
		private.Withheld = withholder.Table(plain.Of(resp.State.Raw))
		private.Adopted.updateAddresses(prior, fresh.attributes)
		private.save(ctx, resp.Private, &resp.Diagnostics)
	}
}

func (l *lifecycle) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	seed := object{l.key: req.ID}
	if l.imported != nil {
		seed = l.imported(req.ID)
	}
	var fresh *remote
	_, err := l.normalizers[l.key](seed[l.key], seed)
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
		if attribute.IsComputed() || attribute.IsRequired() || !l.areEquivalent(name, nil, value, seed) {
			state[name] = value
		}
	}
	resp.State.Raw = plain.As(l.schema.Type().TerraformType(ctx), state)
	privateData{Adopted: adoptedByImport(state)}.save(ctx, resp.Private, &resp.Diagnostics)
}

func (l *lifecycle) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	config := objectOf(req.Config.Raw)
	result, err := l.apply(ctx, nil, config)
	if err != nil {
		addError(&resp.Diagnostics, "Cannot create "+l.describe(config), err)
		return
	}
	resp.State.Raw = l.newState(req.Plan.Raw, result, &resp.Diagnostics)
}

func (l *lifecycle) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	private := loadPrivateData(ctx, req.Private, &resp.Diagnostics)
	prior := private.revealed(req.State.Raw)
	var result writeResult
	planned, err := l.plannedConfig(private.revealed(req.Plan.Raw), objectOf(req.Config.Raw), prior)
	if err == nil {
		result, err = l.updateOrRemove(ctx, private, private.Adopted.managedPart(prior, planned), planned)
	}
	next := privateData{Adopted: private.Adopted, Withheld: private.Withheld}
	if err == nil {
		next = privateData{Adopted: private.Adopted.after(planned, objectOf(req.Config.Raw)), Withheld: private.Withheld.UsedBy(plain.Of(req.Plan.Raw))}
		next.Adopted.Files = next.Adopted.Files && !l.relocates(prior, planned)
	}
	next.save(ctx, resp.Private, &resp.Diagnostics)
	if err != nil {
		addError(&resp.Diagnostics, "Cannot change "+l.describe(prior), err)
		return
	}
	resp.State.Raw = l.newState(req.Plan.Raw, result, &resp.Diagnostics)
}

// plannedConfig returns the configuration as the plan has shown it. The configuration that Update receives is not enough, because
// `ignore_changes` has not been applied to it.
func (l *lifecycle) plannedConfig(plan, config, prior object) (object, error) {
	if l.checkPlan != nil {
		if err := l.checkPlan(plan, config, prior); err != nil {
			return nil, err
		}
	}
	result := object{}
	for name, value := range plan {
		if (name == "value" || name == "data") && plain.IsKnown(value) {
			if at := plain.UnexpectedNull(value, config[name], prior[name]); at != "" {
				return nil, fmt.Errorf("ignore_changes can't keep %s%s, because the value in the cluster does not fit the configured type. "+
					"Nothing was written. Correct the value in the cluster, or ignore all of %[1]s", name, at)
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
	private := loadPrivateData(ctx, req.Private, &resp.Diagnostics)
	prior := private.revealed(req.State.Raw)
	privateData{Adopted: private.Adopted, Withheld: private.Withheld}.save(ctx, resp.Private, &resp.Diagnostics)
	own := private.Adopted.managedPart(prior, private.Successor)
	var result writeResult
	err := l.checkSuccessor(ctx, own, private.Successor)
	if err == nil {
		result, err = l.updateOrRemove(ctx, private, own, nil)
	}
	if err != nil {
		addError(&resp.Diagnostics, "Cannot remove "+l.describe(prior), err)
	}
	addWarnings(&resp.Diagnostics, result.warnings)
}

// updateOrRemove removes the resource if `config` is nil. It refuses to empty a place that another resource of this apply owns.
func (l *lifecycle) updateOrRemove(ctx context.Context, private privateData, prior, config object) (writeResult, error) {
	end, err := l.owners.beginRemoval(l.removedBy(prior, config), l.ownerOf(cmp.Or(private.CorrelationID, rand.Text()), prior, config))
	if err != nil {
		return writeResult{}, err
	}
	defer end()
	return l.apply(ctx, prior, config)
}

// apply creates a resource if `prior` is nil, removes it if `config` is nil, and otherwise updates it.
//
// `prior` is the state that the plan has seen. apply reads the resource again, compares it with `prior`, and makes the write
// conditional on the version of that read. A condition on the plan's version would fail too often: a node keeps only a limited
// history, and each DHCP lease changes a host's version.
func (l *lifecycle) apply(ctx context.Context, prior, config object) (result writeResult, err error) {
	// An interrupt must not cut a write off, or the state would miss it. The client has its own time limit.
	ctx = context.WithoutCancel(ctx)
	c := change{key: asString(prior[l.key]), priorKey: asString(prior[l.key]), config: config}
	if config != nil {
		c.key, c.relocates = asString(config[l.key]), prior != nil && l.relocates(prior, config)
		if c.wanted, err = l.canonical(config); err != nil {
			return writeResult{}, err
		}
	}
	for attempt := range maxAttempts {
		client.Sleep(ctx, attemptBackoff.After(attempt))
		if prior != nil {
			if c.before, err = l.read(ctx, l.api, prior); err != nil || (c.before == nil && config == nil) {
				return writeResult{}, err
			}
			if err = l.checkUnchanged(prior, c.before); err != nil {
				return writeResult{}, err
			}
		}
		result, err = l.write(ctx, l.api, c)
		if !client.HasStatus(err, http.StatusPreconditionFailed) || errors.Is(err, client.ErrUnknownOutcome) {
			return result, err
		}
		if prior == nil || c.relocates {
			// A condition has failed. Either the new key is taken, which is final, or another part of the write has changed, such as
			// a host's data. In that case, try again.
			if present, err := l.read(ctx, l.api, config); err != nil || (present != nil && present.version != 0) {
				return writeResult{}, cmp.Or(err, errExists)
			}
		}
	}
	return writeResult{}, errors.New("other clients keep changing the resource concurrently. Nothing was written. Apply again")
}

func (l *lifecycle) checkUnchanged(prior object, fresh *remote) error {
	const advice = "Nothing was written. Run a new plan to see the change"
	if fresh == nil {
		return errors.New("the resource was removed after the plan was created. " + advice)
	}
	// When OpenTofu removes a tainted resource, it does not pass the private state. The withheld values are then unknown, so
	// assume that they are unchanged.
	prior = asObject(plain.FillTokensFrom(prior, fresh.attributes))
	if changed := slices.Sorted(maps.Keys(l.differences(prior, fresh.attributes))); len(changed) > 0 {
		return fmt.Errorf("these attributes changed in the cluster after the plan was created: %s. %s", strings.Join(changed, ", "), advice)
	}
	return nil
}

// newState returns the plan, with its unknown values filled in from the result. It does not read the resource again, so a later
// change by others shows as drift. It also reports the warnings and the error in the result.
func (l *lifecycle) newState(plan tftypes.Value, result writeResult, diagnostics *diag.Diagnostics) tftypes.Value {
	planned, computed := objectOf(plan), object{}
	for name, value := range planned {
		if !plain.IsKnown(value) {
			computed[name] = result.computed[name]
		}
	}
	addWarnings(diagnostics, result.warnings)
	if result.incomplete != nil {
		addError(diagnostics, "A follow-up step failed after successfully writing "+l.describe(planned), result.incomplete)
	}
	return plain.With(plan, computed)
}
