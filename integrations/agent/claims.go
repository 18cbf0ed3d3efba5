package agent

import (
	"context"
	"slices"

	"metad/integrations/client"
)

// claims returns what to say at each path. Each claim speaks for all files: a node may have no record of the other paths, as
// after its restart, and would take this claim for the whole truth.
func (a *Agent) claims() map[*source]client.Claim {
	claims := map[*source]client.Claim{}
	if a.settings.DryRun {
		return claims
	}
	failed := slices.IndexFunc(a.targets, func(t *target) bool { return t.failure != nil && t.failure.step != "" })
	isApplied := !slices.ContainsFunc(a.targets, func(t *target) bool { return t.failure != nil || t.isOutdated })
	for _, s := range a.sources {
		switch {
		case failed >= 0:
			claims[s] = client.Claim{Version: s.state.Version, Failed: a.targets[failed].failure.step}
		case isApplied && !slices.ContainsFunc(a.sources, func(other *source) bool { return other.isBehind(s) }):
			claims[s] = client.Claim{Version: s.state.Version}
		}
	}
	return claims
}

// report sends the claims when no long poll will carry them.
func (a *Agent) report(ctx context.Context) {
	claims := a.claims()
	each(a.sources, func(s *source) {
		if claims[s].Version == 0 || s.problem != "" {
			return
		}
		if _, err := s.watch.Read(ctx, claims[s]); err != nil && ctx.Err() == nil {
			a.log.Warn("cannot send the claim", "path", s.path, "error", err)
		}
	})
}
