package agent

import (
	"context"
	"reflect"
	"slices"
	"time"

	"metad/integrations/client"
)

// source is a watched path, with the targets that depend on it.
type source struct {
	agent   *Agent
	path    string
	watch   *client.Watch
	targets []*target
	// Nil before the first answer.
	state *client.State
	// Whether a current node has answered. From then on, no state is older than the files.
	wasCurrent bool
	// The last error of the nodes, so that an outage does not fill the log.
	problem string
}

// follow applies each change until the context ends.
func (s *source) follow(ctx context.Context) {
	failures, retryAt := 0, time.Time{}
	for {
		atMost := time.Hour
		if failures > 0 {
			atMost = time.Until(retryAt)
		}
		state, err := s.watch.Next(ctx, s.claim(), atMost)
		if ctx.Err() != nil {
			return
		}
		if s.accept(state, err) {
			failures = 0
		}
		if failures > 0 && time.Now().Before(retryAt) {
			continue
		}
		for _, t := range s.targets {
			if t.isOutdated || t.needsRetry() {
				t.sync(ctx)
			}
		}
		if slices.ContainsFunc(s.targets, (*target).needsRetry) {
			failures++
			retryAt = time.Now().Add(s.agent.backoff.After(failures))
		} else {
			failures = 0
		}
	}
}

// accept takes the result of a request, and returns whether it is news for the targets.
func (s *source) accept(state client.State, err error) bool {
	if err != nil {
		if err.Error() != s.problem {
			s.agent.log.Error("cannot read the metadata", "path", s.path, "error", err)
		}
		s.problem = err.Error()
		return false
	}
	if s.problem != "" {
		s.agent.log.Info("a node answers again", "path", s.path, "version", state.Version)
	}
	isNews := s.state == nil || !reflect.DeepEqual(state.Value, s.state.Value)
	isFirstCurrent := !s.wasCurrent && !state.Stale
	s.state, s.problem, s.wasCurrent = &state, "", s.wasCurrent || isFirstCurrent
	for _, t := range s.targets {
		t.isOutdated = t.isOutdated || isNews || (isFirstCurrent && t.failure.lacksMetadata())
	}
	return isNews || isFirstCurrent
}

func (s *source) version() uint64 {
	if s.state == nil {
		return 0
	}
	return s.state.Version
}

// claim names the first failure. It is "applied" only if every target has applied the state.
func (s *source) claim() client.Claim {
	if s.agent.settings.DryRun {
		return client.Claim{}
	}
	claim := client.Claim{Version: s.version()}
	for _, t := range s.targets {
		switch {
		case t.failure == nil:
		case t.failure.step == "":
			claim = client.Claim{}
		default:
			return client.Claim{Version: s.version(), Failed: t.failure.step}
		}
	}
	return claim
}

// report sends the claim when no long poll will carry it.
func (s *source) report(ctx context.Context) {
	claim := s.claim()
	if claim.Version == 0 || s.problem != "" {
		return
	}
	if _, err := s.watch.Read(ctx, claim); err != nil && ctx.Err() == nil {
		s.agent.log.Warn("cannot send the claim", "path", s.path, "error", err)
	}
}
