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

// This file plans the changes of all resource types. It chooses between an update and a replacement, and refuses a plan whose
// apply would lose data.

// ModifyPlan is called for each resource that is kept, created or removed. For a replacement it is called twice: like an update, and
// then like a creation, with the private data of the first call.
func (l *lifecycle) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	prior, config := objectOf(req.State.Raw), objectOf(req.Config.Raw)
	private := loadPrivateData(ctx, req.Private, &resp.Diagnostics)
	if prior != nil || private.CorrelationID == "" {
		private = privateData{CorrelationID: rand.Text(), Adopted: private.Adopted, Withheld: private.Withheld}
	}
	self := l.ownerOf(private.CorrelationID, prior, config)
	var err error
	switch {
	case config == nil:
		err = l.owners.planRemoval(l.removedBy(prior, nil), self)
	case prior == nil:
		// A creation may replace a tainted resource, and OpenTofu does not say whether it does. So always store the configuration:
		// the Delete of a replaced resource gets this private data, and calls checkSuccessor.
		private.Successor = knownPart(config)
		maps.DeleteFunc(private.Successor, func(name string, _ any) bool { return l.schema.Attributes[name].IsWriteOnly() })
		err = l.planCreation(ctx, self, private.Adopted, config, resp)
	case l.mustReplace(prior, config):
		resp.RequiresReplace = path.Paths{path.Root(l.key)}
	case req.Plan.Raw.Equal(req.State.Raw) && l.ignoresAll(config):
		err = l.owners.claim(l.owns(config), self)
	default:
		err = l.planUpdate(ctx, self, private.Adopted, config, req, resp)
	}
	if err != nil {
		addError(&resp.Diagnostics, "Cannot plan "+self.after, err)
	}
	private.save(ctx, resp.Private, &resp.Diagnostics)
}

func (l *lifecycle) ownerOf(correlationID string, prior, config object) *owner {
	before, after := l.describe(prior), l.describe(config)
	switch {
	case config == nil:
		after = "the removal of " + before
	case !plain.IsKnown(config[l.key]):
		after = "a new metad_" + l.name
	}
	advice := "If you changed the resource's label or index, add a moved block. " +
		"Otherwise keep the old resource's content in the cluster with a removed block or `tofu state rm`, and import the new resource"
	if prior["data"] != nil {
		advice += ". " + adviceToKeepData(l.name, prior)
	}
	return l.owners.ownerOf(correlationID, &owner{before: before, after: after, prior: prior, advice: advice})
}

// mustReplace tells whether a changed key replaces the resource: first a removal, then a creation. In the following cases, the
// change is an update instead, which never removes the old resource before the new one exists:
//
//   - The new key is above or below the old one, or only spelled differently. The two steps of a replacement would conflict.
//   - The new key is unknown. A replacement would remove the resource before anybody knows whether that key is free.
//   - The resource was not refreshed. An apply refreshes nothing, and plans the previous case again once the key is known. The
//     result must still be an update.
func (l *lifecycle) mustReplace(prior, config object) bool {
	return plain.IsKnown(config[l.key]) && l.relocates(prior, config) && l.owners.isAnyRefreshed(l.owns(prior)[:1])
}

// ignoresAll tells whether a host has `ignore_changes = all`. OpenTofu then passes the state as the configuration. Boot files of
// which the state has only a checksum would look removed, so the caller must not plan an update.
//
// OpenTofu has no flag for this case. The sign is an instance_id in `config` that ValidateConfig has not seen.
func (l *lifecycle) ignoresAll(config object) bool {
	_, omitsID := l.owners.omitsInstanceID.Load(asString(config["name"]))
	return omitsID && config["instance_id"] != nil && config["boot_files_wo"] == nil && config["boot_files_base64_wo"] == nil
}

// planCreation plans a new resource, or the second half of a replacement. In that case, `self.prior` is the replaced resource.
func (l *lifecycle) planCreation(ctx context.Context, self *owner, a adopted, config object, resp *resource.ModifyPlanResponse) error {
	if self.prior != nil && !plain.IsKnown(config[l.key]) {
		return fmt.Errorf("this resource would replace %s, but the new %s is not known yet, "+
			"and so can't be checked before the old resource is removed. First apply the resources that it depends on, with -target", self.before, l.key)
	}
	if err := l.checkNewKey(config); err != nil {
		return err
	}
	if err := l.owners.claim(l.owns(config), self); err != nil {
		return err
	}
	replaced := a.managedPart(self.prior, config)
	if err := l.owners.planRemoval(l.removedBy(replaced, nil), self); err != nil {
		return err
	}
	if _, err := l.planComputed(config, nil, adopted{}, resp); err != nil {
		return err
	}
	return l.dryRunInPlan(ctx, self, plannedWrite{config: knownPart(config), prior: replaced, isNew: true}, &resp.Diagnostics)
}

func (l *lifecycle) checkNewKey(config object) error {
	if key, isKnown := config[l.key].(string); isKnown && l.checkNew != nil {
		return l.checkNew(key)
	}
	return nil
}

// planMove plans an update that may move the resource to another key. The outcome is the same as that of a replacement.
func (l *lifecycle) planMove(ctx context.Context, self *owner, prior, config object, resp *resource.ModifyPlanResponse) error {
	if !plain.IsKnown(config[l.key]) {
		// The computed attributes stay unknown, because the key may turn out to be the same.
		addWarnings(&resp.Diagnostics, []string{fmt.Sprintf("the new %s of %s is not known until the apply; if it changes, the update replaces the resource", l.key, self.before)})
		return nil
	}
	if err := l.checkNewKey(config); err != nil {
		return err
	}
	addWarnings(&resp.Diagnostics, []string{fmt.Sprintf("the update replaces %s by %s", self.before, self.after)})
	if _, err := l.planComputed(config, nil, adopted{}, resp); err != nil {
		return err
	}
	return l.dryRunInPlan(ctx, self, plannedWrite{config: knownPart(config), prior: prior, isNew: true}, &resp.Diagnostics)
}

func (l *lifecycle) planUpdate(ctx context.Context, self *owner, a adopted, config object, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) error {
	if err := l.owners.claim(l.owns(config), self); err != nil {
		return err
	}
	prior := a.managedPart(self.prior, config)
	if err := l.owners.planRemoval(l.removedBy(prior, config), self); err != nil {
		return err
	}
	if l.relocates(prior, config) {
		return l.planMove(ctx, self, prior, config, resp)
	}
	computed, err := l.planComputed(config, self.prior, a, resp)
	if err != nil || resp.Plan.Raw.Equal(req.State.Raw) {
		return err
	}
	planned := knownPart(config)
	planned[checksumsAttributeName] = computed[checksumsAttributeName]
	return l.dryRunInPlan(ctx, self, plannedWrite{config: planned, prior: prior}, &resp.Diagnostics)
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
