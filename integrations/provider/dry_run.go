package provider

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// This file checks a write with a dry run, which the API calls a preview. Only the cluster knows its limits, and which names and
// addresses are taken.

// plannedWrite is a write to preview.
type plannedWrite struct {
	// config has the known part of the configuration, and wanted its canonical forms.
	config, wanted object
	// prior is the state of the resource that the write updates. If isNew is set, it is the replaced resource, or nil.
	prior object
	isNew bool
}

func (w plannedWrite) replaces() bool {
	return w.isNew && w.prior != nil
}

// knownPart returns the configuration without its unknown values, so that it can be previewed. In `value` and `data`, they become
// empty strings, so that the cluster still checks their paths. Other attributes lose their unknown items and members.
func knownPart(config object) object {
	known := object{}
	isUnknown := func(part any) bool { return !plain.IsKnown(part) }
	for name, value := range config {
		switch items, members := slices.Clone(asList(value)), maps.Clone(asObject(value)); {
		case name == "value" || name == "data":
			known[name] = withoutUnknown(value)
		case plain.IsKnown(value):
			known[name] = value
		case items != nil:
			known[name] = slices.DeleteFunc(items, isUnknown)
		// Omit a partly unknown identity as a whole, because it would be invalid without its audiences.
		case members != nil && name != "identity":
			maps.DeleteFunc(members, func(_ string, member any) bool { return isUnknown(member) })
			known[name] = members
		}
	}
	return known
}

func withoutUnknown(value any) any {
	if value == (plain.Unknown{}) {
		return ""
	}
	return plain.MapChildren(value, func(_ string, part any) any { return withoutUnknown(part) })
}

// refusal is the provider's verdict that a write would fail. Its cause may be a node's response (a client.Refusal), or a check of
// the provider's own.
type refusal struct {
	error
	// isInvalid is set if the configuration itself is wrong, so that no change in the cluster can make the write succeed.
	isInvalid bool
}

// dryRun asks the cluster whether the write would succeed. It returns nil if so, a refusal if not, and any other error if it
// could not find out.
func (l *lifecycle) dryRun(ctx context.Context, w plannedWrite) error {
	var err error
	if w.wanted, err = l.canonical(w.config); err != nil {
		return refusal{err, true}
	}
	_, err = l.api.Write(ctx, l.preview(w))
	answer, status := rejectionIn(err), http.StatusOK
	if answer != nil {
		status = answer.Status
	} else if err != nil {
		return err
	}
	if slices.Contains([]int{http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusRequestURITooLong}, status) {
		return refusal{errors.New(answer.WithoutPosition()), true}
	}
	if err := l.checkFree(ctx, l.api, w); err != nil {
		return err
	}
	switch {
	case status == http.StatusOK:
		return nil
	case status != http.StatusConflict && status != http.StatusInsufficientStorage:
		return answer
	// Accept a conflict, because another write of the same apply may resolve it, for example by releasing an address. A replacement
	// can't take that risk: it removes the old resource first.
	case !w.replaces():
		return nil
	case adviceByRemedy[answer.Details.Remedy] != "":
		return refusal{error: withAdvice(answer, answer.Details.Remedy)}
	}
	return refusal{error: errors.New(answer.WithoutPosition())}
}

// rejectionIn returns the node's rejection of the request. It returns nil if the error says nothing about the request itself, as
// from a node that is busy or has no quorum.
func rejectionIn(err error) *client.Refusal {
	answer, isRefused := errors.AsType[*client.Refusal](err)
	if !isRefused || answer.Status == http.StatusTooManyRequests || (answer.Status >= 500 && answer.Status != http.StatusInsufficientStorage) {
		return nil
	}
	return answer
}

// dryRunInPlan previews a write during the plan. If no preview is possible, the plan passes: the cluster may not exist yet, or
// the plan's credential may be read-only.
func (l *lifecycle) dryRunInPlan(ctx context.Context, self *owner, w plannedWrite, diagnostics *diag.Diagnostics) error {
	if w.config[l.key] == nil || l.isUnreachable.Load() {
		return nil
	}
	err := l.dryRun(ctx, w)
	refused, isRefused := errors.AsType[refusal](err)
	switch {
	case isRefused && (refused.isInvalid || w.replaces()):
		return refused
	// Skip a creation whose key is already in the state. It replaces a tainted resource, and checkSuccessor checks it later.
	case isRefused && (w.prior != nil || !l.owners.isAnyRefreshed(l.owns(w.config)[:1])):
		if err := l.owners.recordFailure(self, refused); err != nil {
			return err
		}
		addWarnings(diagnostics, []string{fmt.Sprintf("in the cluster's current state, the apply would fail for %s: %v", self.after, refused)})
	case err != nil && !isRefused && rejectionIn(err) == nil && !l.isUnreachable.Swap(true):
		addWarnings(diagnostics, []string{"the cluster can't be reached, so the planned writes were not validated and may fail during the apply"})
	}
	return nil
}

// checkSuccessor previews a replacement again, just before the old resource is removed. The plan may be old, or may have been
// made with a read-only credential. For a tainted resource this is the only check, because its plan has seen only a creation.
func (l *lifecycle) checkSuccessor(ctx context.Context, prior, successor object) error {
	if successor == nil {
		return nil
	}
	if successor[l.key] == nil {
		return fmt.Errorf("the resource was not removed, because the %s of its replacement is not known yet. "+
			"Run `tofu untaint` to keep the resource, or first apply the resources that the replacement depends on, with -target", l.key)
	}
	if err := l.dryRun(ctx, plannedWrite{config: successor, prior: prior, isNew: true}); err != nil {
		// %v, not %w: a preview writes nothing, so the caller must not see ErrUnknownOutcome.
		return fmt.Errorf("the resource was not removed, because %s could not replace it: %v", l.describe(successor), err)
	}
	return nil
}
