package provider

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"metad/integrations/provider/plain"
)

// ModifyPlan is called for each resource that is kept, created or removed. For a replacement it is called twice: like an update, and
// then like a creation, with the notes of the first call.
func (l *lifecycle) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	prior, config := objectOf(req.State.Raw), objectOf(req.Config.Raw)
	n := notesOf(ctx, req.Private, &resp.Diagnostics)
	if prior != nil || n.Ticket == "" {
		n = notes{Ticket: rand.Text(), Adopted: n.Adopted}
	}
	self := l.ownerOf(n.Ticket, prior, config)
	var err error
	switch {
	case config == nil:
		err = l.owners.planRemoval(l.removedBy(prior, nil), self)
	case prior == nil:
		if self.prior != nil {
			n.Successor = knownPart(config)
			maps.DeleteFunc(n.Successor, func(name string, _ any) bool { return l.schema.Attributes[name].IsWriteOnly() })
		}
		err = l.planCreation(ctx, self, n.Adopted, config, resp)
	case l.mustReplace(prior, config):
		resp.RequiresReplace = path.Paths{path.Root(l.key)}
		if !plain.IsKnown(config[l.key]) {
			addWarnings(&resp.Diagnostics, []string{fmt.Sprintf(
				"%s is replaced, and its new %s can't be checked before the apply; with create_before_destroy, a refusal would lose nothing",
				self.before, l.key)})
		}
	case req.Plan.Raw.Equal(req.State.Raw) && l.ignoresAll(config):
		err = l.owners.claim(l.owns(config), self)
	default:
		err = l.planUpdate(ctx, self, n.Adopted, config, req, resp)
	}
	if err != nil {
		addError(&resp.Diagnostics, "Cannot plan "+self.after, err)
	}
	n.save(ctx, resp.Private, &resp.Diagnostics)
}

func (l *lifecycle) ownerOf(ticket string, prior, config object) *owner {
	before, after := l.describe(prior), l.describe(config)
	switch {
	case config == nil:
		after = "the removal of " + before
	case !plain.IsKnown(config[l.key]):
		after = "a new metad_" + l.name
	}
	advice := "For a new label or index, add a moved block. Otherwise keep the content with a removed block or `tofu state rm`, and import the new resource"
	if prior["data"] != nil {
		advice += ". " + adviceToKeepData(prior)
	}
	return l.owners.ownerOf(ticket, &owner{before: before, after: after, prior: prior, advice: advice})
}

// mustReplace is false for a key that moves above or below itself, or gets another spelling. That is one atomic write, whereas the
// two steps of a replacement would be in each other's way.
func (l *lifecycle) mustReplace(prior, config object) bool {
	return prior[l.key] != config[l.key] && !l.overlap(prior, config)
}

// ignoresAll recognizes `ignore_changes = all` for a host. OpenTofu then passes the state as the configuration, with an instance_id
// that the written one lacks. Boot files of which the state has only a checksum would otherwise look removed.
func (l *lifecycle) ignoresAll(config object) bool {
	_, omitsID := l.owners.omitsInstanceID.Load(textOf(config["name"]))
	return omitsID && config["instance_id"] != nil && config["boot_files_wo"] == nil && config["boot_files_base64_wo"] == nil
}

// planCreation is also for the second half of a replacement. `self.prior` is then the resource that goes.
func (l *lifecycle) planCreation(ctx context.Context, self *owner, a adopted, config object, resp *resource.ModifyPlanResponse) error {
	if key, isKnown := config[l.key].(string); isKnown && l.checkNew != nil {
		if err := l.checkNew(key); err != nil {
			return err
		}
	}
	if err := l.owners.claim(l.owns(config), self); err != nil {
		return err
	}
	replaced := a.ownPart(self.prior, config)
	if err := l.owners.planRemoval(l.removedBy(replaced, nil), self); err != nil {
		return err
	}
	if _, err := l.planComputed(config, nil, adopted{}, resp); err != nil {
		return err
	}
	return l.tryInPlan(ctx, self, trial{config: knownPart(config), prior: replaced, isNew: true}, &resp.Diagnostics)
}

func (l *lifecycle) planUpdate(ctx context.Context, self *owner, a adopted, config object, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) error {
	if err := l.owners.claim(l.owns(config), self); err != nil {
		return err
	}
	prior := a.ownPart(self.prior, config)
	if err := l.owners.planRemoval(l.removedBy(prior, config), self); err != nil {
		return err
	}
	computed, err := l.planComputed(config, self.prior, a, resp)
	if err != nil || resp.Plan.Raw.Equal(req.State.Raw) {
		return err
	}
	planned := knownPart(config)
	planned[checksumsName] = computed[checksumsName]
	return l.tryInPlan(ctx, self, trial{config: planned, prior: prior}, &resp.Diagnostics)
}

func (l *lifecycle) planComputed(config, prior object, a adopted, resp *resource.ModifyPlanResponse) (object, error) {
	if l.plan == nil {
		return nil, nil
	}
	computed, warnings, err := l.plan(config, prior, a)
	if err == nil {
		addWarnings(&resp.Diagnostics, warnings)
		resp.Plan.Raw = plain.With(resp.Plan.Raw, computed)
	}
	return computed, err
}
