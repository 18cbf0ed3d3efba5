package provider

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"metad/integrations/client"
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
			n.Successor = l.knownPart(config)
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
	advice := "For a new label, add a moved block. Otherwise keep the content with a removed block or `tofu state rm`, and import the new resource"
	if l.handOver != nil && prior != nil {
		advice += l.handOver(prior)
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
	return l.tryInPlan(ctx, self, trial{config: l.knownPart(config), prior: replaced, isNew: true}, &resp.Diagnostics)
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
	planned := l.knownPart(config)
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

// knownPart returns a configuration that can be tried. Unknown values in data become empty, and other unknown attributes null.
func (l *lifecycle) knownPart(config object) object {
	known := object{}
	for name, value := range config {
		switch {
		case plain.IsKnown(value):
			known[name] = value
		case name == "value" || name == "data":
			known[name] = withoutUnknown(value)
		}
	}
	return known
}

func withoutUnknown(value any) any {
	switch value := value.(type) {
	case plain.Unknown:
		return ""
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = withoutUnknown(item)
		}
		return items
	case object:
		members := object{}
		for name, member := range value {
			members[name] = withoutUnknown(member)
		}
		return members
	}
	return value
}

// refusal is a reason why a write would fail, which the cluster has given or shown.
type refusal struct {
	error
	// isInvalid is set if no other write can help.
	isInvalid bool
}

// try asks the cluster whether the write would succeed. It returns a refusal, or an error that has prevented the answer.
func (l *lifecycle) try(ctx context.Context, t trial) error {
	var err error
	if t.wanted, err = l.canonical(t.config); err != nil {
		return refusal{err, true}
	}
	_, err = l.api.Write(ctx, l.preview(t))
	answer, isAnswered := errors.AsType[*client.Refusal](err)
	if !isAnswered && err != nil {
		return err
	}
	status := http.StatusOK
	if isAnswered {
		status = answer.Status
	}
	if slices.Contains([]int{http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusRequestURITooLong}, status) {
		return refusal{errors.New(answer.WithoutPosition()), true}
	}
	if err := l.expectFree(ctx, l.api, t); err != nil {
		return err
	}
	switch {
	// A node before 0.4.0 has no previews.
	case status == http.StatusOK || status == http.StatusNotFound:
		return nil
	case status != http.StatusConflict && status != http.StatusInsufficientStorage:
		return answer
	// Another write of the same apply may resolve a conflict, for example by releasing an address. A replacement can't take that risk.
	case !t.replaces():
		return nil
	case answer.Details.Remedy == "takeOver":
		return refusal{error: addressError(answer)}
	}
	return refusal{error: errors.New(answer.WithoutPosition())}
}

// tryInPlan lets a plan pass that can't be tried: its cluster may not exist yet, and its credential may only read.
func (l *lifecycle) tryInPlan(ctx context.Context, self *owner, t trial, diagnostics *diag.Diagnostics) error {
	if t.config[l.key] == nil || l.isUnreachable.Load() {
		return nil
	}
	err := l.try(ctx, t)
	refused, isRefused := errors.AsType[refusal](err)
	_, isAnswered := errors.AsType[*client.Refusal](err)
	switch {
	case isRefused && (refused.isInvalid || t.replaces()):
		return refused
	case isRefused && (t.prior != nil || !l.owners.areInState(l.owns(t.config)[:1])):
		return l.owners.willFail(self, refused)
	case err != nil && !isRefused && !isAnswered && !l.isUnreachable.Swap(true):
		addWarnings(diagnostics, []string{"the cluster does not answer, so it has not checked the planned writes"})
	}
	return nil
}
