package agent

import (
	"context"
	"maps"
	"slices"

	"metad/integrations/client"
)

// claims has what to say at each path. Each claim speaks for all files: a node may have no record of the other paths, as
// after its restart, and would take this claim for the whole truth.
type claims map[*source]client.Claim

// promise is a version whose files are installed. It is applied once its reloads have succeeded. Without it, versions
// that follow each other faster than a reload would never be claimed.
type promise struct {
	claims  claims
	reloads []*reload
}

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
		a.claims, a.promise = outcome, nil
	} else if isApplied && a.promise == nil {
		a.promise = &promise{outcome, slices.DeleteFunc(slices.Clone(a.reloads), func(r *reload) bool { return !r.isActive() })}
	}
}

func (a *Agent) notePromised(ended *reload) {
	p := a.promise
	if p == nil || !slices.Contains(p.reloads, ended) {
		return
	}
	p.reloads = slices.DeleteFunc(p.reloads, func(r *reload) bool { return r == ended })
	if ended.failure != nil {
		a.promise = nil
	} else if len(p.reloads) == 0 {
		a.claims, a.promise = p.claims, nil
	}
}

// claimsToHold returns the claims for long polls. A node that has restarted takes an open poll with a claim to mean that it
// sees all paths again. So while a path can't be read, the others don't say "applied".
func (a *Agent) claimsToHold() claims {
	held := maps.Clone(a.claims)
	if slices.ContainsFunc(a.sources, func(s *source) bool { return s.problem != "" }) {
		maps.DeleteFunc(held, func(_ *source, claim client.Claim) bool { return claim.Failed == "" })
	}
	return held
}

// report sends the claims when no long poll will carry them.
func (a *Agent) report(ctx context.Context) {
	each(a.sources, func(s *source) {
		if a.claims[s].Version == 0 || s.problem != "" {
			return
		}
		if _, err := s.watch.Read(ctx, a.claims[s]); err != nil && ctx.Err() == nil {
			a.log.Warn("cannot send the claim", "path", s.path, "error", err)
		}
	})
}
