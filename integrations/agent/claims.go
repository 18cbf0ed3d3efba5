package agent

import (
	"context"
	"maps"
	"slices"

	"metad/integrations/client"
)

// A claim tells a node that the agent has applied a version of the metadata, or at which step it has failed. The agent sends its
// claims with its requests, and operators use them to follow a rollout.

// claims holds the claim to send with the requests for each path. Each claim must be true for all files, not only for those of
// its path: after a restart, a node may know only one of the agent's paths, and trusts that claim alone.
type claims map[*source]client.Claim

// pendingClaims holds the claims for a version whose files are installed, but whose reloads are pending. The claims take effect
// when those reloads have succeeded. Without this, the agent would never claim anything while versions arrive faster than it
// reloads.
type pendingClaims struct {
	claims  claims
	reloads []*reload
}

// updateClaims derives the claims from the outcome of all tasks. If reloads are still to finish, the claims become pending.
func (a *Agent) updateClaims() {
	if a.settings.DryRun || a.hasDueTask() {
		return
	}
	tasks := a.tasks()
	failed := slices.IndexFunc(tasks, func(t *task) bool { return t.failure != nil && t.failure.step != "" })
	isApplied := !slices.ContainsFunc(tasks, func(t *task) bool { return t.failure != nil })
	outcome := claims{}
	for _, s := range a.sources {
		switch {
		case failed >= 0:
			outcome[s] = client.Claim{Version: s.state.Version, Failed: tasks[failed].failure.step}
		case isApplied && !slices.ContainsFunc(a.sources, func(other *source) bool { return other.isBehind(s) }):
			outcome[s] = client.Claim{Version: s.state.Version}
		}
	}
	if a.isSettled() {
		a.claims, a.pendingClaims = outcome, nil
	} else if isApplied && a.pendingClaims == nil && !a.pacing.isHeld {
		a.pendingClaims = &pendingClaims{outcome, slices.DeleteFunc(slices.Clone(a.reloads), func(r *reload) bool { return !r.isActive() })}
	}
}

// advancePendingClaims makes the pending claims take effect after their last reload, or drops them if a reload has failed.
func (a *Agent) advancePendingClaims(ended *reload) {
	p := a.pendingClaims
	if p == nil || !slices.Contains(p.reloads, ended) {
		return
	}
	p.reloads = slices.DeleteFunc(p.reloads, func(r *reload) bool { return r == ended })
	if ended.failure != nil {
		a.pendingClaims = nil
	} else if len(p.reloads) == 0 {
		a.claims, a.pendingClaims = p.claims, nil
	}
}

// claimsForPolls returns the claims to send with long polls. While any path can't be read, it omits the "applied" claims. A
// restarted node would take such a claim as proof that it has seen all of the agent's paths again.
func (a *Agent) claimsForPolls() claims {
	held := maps.Clone(a.claims)
	if slices.ContainsFunc(a.sources, func(s *source) bool { return s.problem != "" }) {
		maps.DeleteFunc(held, func(_ *source, claim client.Claim) bool { return claim.Failed == "" })
	}
	return held
}

// report sends the claims with ordinary reads. It is for an agent without -watch, which has no long polls.
func (a *Agent) report(ctx context.Context) {
	forEachParallel(a.sources, func(s *source) {
		if a.claims[s].Version == 0 || s.problem != "" {
			return
		}
		if _, err := s.watch.Read(ctx, a.claims[s]); err != nil && ctx.Err() == nil {
			a.log.Warn("cannot report to the cluster whether this metadata version was applied", "path", s.path, "error", err)
		}
	})
}
