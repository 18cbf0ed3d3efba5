package agent

import (
	"context"
	"reflect"
	"slices"
	"time"

	"metad/integrations/client"
)

// source is a watched path.
type source struct {
	agent *Agent
	path  string
	watch *client.Watch
	// Its version is 0 before the first answer.
	state    client.State
	hasState bool
	// The first version at which the agent saw this value.
	changedAt uint64
	// Whether a current node has answered. From then on, no state is older than the files.
	wasCurrent bool
	// The news that the targets have not got yet: another value, and the first answer of a current node.
	hasChanged, hasRecovered bool
	// The last error of the nodes, so that an outage does not fill the log.
	problem string
}

func findSource(sources []*source, path string) *source {
	if i := slices.IndexFunc(sources, func(s *source) bool { return s.path == path }); i >= 0 {
		return sources[i]
	}
	return nil
}

// wait returns with news, at the given time, or when the context ends. With anyAnswer, it also returns without news.
func (s *source) wait(ctx context.Context, claim client.Claim, until time.Time, anyAnswer bool) {
	for {
		state, err := s.watch.Next(ctx, claim, time.Until(until))
		if err != nil && ctx.Err() != nil {
			return
		}
		s.accept(state, err)
		if s.hasNews() || !time.Now().Before(until) || (err == nil && anyAnswer) {
			return
		}
		if err == nil {
			claim.Version = state.Version
		}
	}
}

// accept takes the result of a request.
func (s *source) accept(state client.State, err error) {
	if err != nil {
		if err.Error() != s.problem {
			s.agent.log.Error("cannot read the metadata", "path", s.path, "error", err)
		}
		s.problem = err.Error()
		return
	}
	if s.problem != "" {
		s.agent.log.Info("a node answers again", "path", s.path, "version", state.Version)
	}
	isChange := !s.hasState || !reflect.DeepEqual(state.Value, s.state.Value)
	// A new cluster has lower versions.
	if isChange || state.Version < s.changedAt {
		s.changedAt = state.Version
	}
	s.hasChanged = s.hasChanged || isChange
	s.hasRecovered = s.hasRecovered || (!s.wasCurrent && !state.Stale)
	s.state, s.hasState, s.problem, s.wasCurrent = state, true, "", s.wasCurrent || !state.Stale
}

func (s *source) hasNews() bool {
	return s.hasChanged || s.hasRecovered
}

// isBehind tells whether this path was last read before the other one changed.
func (s *source) isBehind(other *source) bool {
	return s.state.Version < other.changedAt
}
