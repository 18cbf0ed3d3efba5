package agent

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"metad/integrations/client"
)

// The most rounds of reads in catchUp. The paths may keep changing, and the agent must get to its files.
const maxCatchUps = 3

// source is a metadata path that the agent watches, with the last value that a node has returned for it.
type source struct {
	agent *Agent
	path  string
	watch *client.Watch
	// Its version is 0 before the first response.
	state    client.State
	hasState bool
	// The first version at which the agent saw this value.
	changedAt uint64
	// Whether a current node (one with up-to-date data) has responded since the start, or since the last readAgain. From
	// then on, the state can't be older than the files on disk.
	wasCurrent bool
	// Events that handleSourceUpdates has not handled yet. hasChanged: the value or the access differs. hasRecovered:
	// wasCurrent has become true. hasVersionDropped: the version has dropped, so the cluster is a new one.
	hasChanged, hasRecovered, hasVersionDropped bool
	// The error of the last request, or "". A repeated error is not logged again.
	problem string
}

func findSource(sources []*source, path string) *source {
	if i := slices.IndexFunc(sources, func(s *source) bool { return s.path == path }); i >= 0 {
		return sources[i]
	}
	return nil
}

// wait long-polls the path until it has an update, the time `until` comes, or the context ends. Any response ends the
// wait if anyAnswer is set, or if another agent process has replaced a file. It also returns when requests begin or
// cease to fail, because that changes which claims the other paths may send.
func (s *source) wait(ctx context.Context, claim client.Claim, until time.Time, anyAnswer bool) {
	next := s.watch.NextIdle
	if anyAnswer {
		next = s.watch.Next
	}
	for {
		state, err := next(ctx, claim, time.Until(until))
		if err != nil && ctx.Err() != nil {
			return
		}
		hadProblem := s.problem != ""
		s.accept(state, err)
		if s.hasUpdate() || hadProblem != (err != nil) || !time.Now().Before(until) || (err == nil && (anyAnswer || s.agent.hasOutsideWrites())) {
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
		s.agent.log.Info("the metadata is readable again", "path", s.path, "version", state.Version)
	}
	isChange := !s.hasState || state.Access != s.state.Access || !reflect.DeepEqual(state.Value, s.state.Value)
	// A new cluster has lower versions.
	s.hasVersionDropped = s.hasVersionDropped || state.Version < s.state.Version
	if isChange || state.Version < s.changedAt {
		s.changedAt = state.Version
	}
	s.hasChanged = s.hasChanged || isChange
	s.hasRecovered = s.hasRecovered || (!s.wasCurrent && !state.Stale)
	s.state, s.hasState, s.problem, s.wasCurrent = state, true, "", s.wasCurrent || !state.Stale
}

func (s *source) hasUpdate() bool {
	return s.hasChanged || s.hasRecovered
}

// isBehind tells whether this path was last read before the other one changed.
func (s *source) isBehind(other *source) bool {
	return s.state.Version < other.changedAt
}

// read requests the state of these paths.
func (a *Agent) read(ctx context.Context, sources []*source) {
	forEachParallel(sources, func(s *source) {
		if state, err := s.watch.Read(ctx, client.Claim{}); ctx.Err() == nil {
			s.accept(state, err)
		}
	})
	a.handleSourceUpdates()
}

// catchUp reads again the paths that were last read before another path changed, so that all files get the same version.
func (a *Agent) catchUp(ctx context.Context) {
	for range maxCatchUps {
		a.read(ctx, slices.DeleteFunc(a.behind(), func(s *source) bool { return s.problem != "" }))
	}
}

// readAgain reads all paths linearizably, so that the states are at least as new as those of any other agent process. If that
// fails, no existing file is replaced.
func (a *Agent) readAgain(ctx context.Context) {
	for _, s := range a.sources {
		s.watch.Doubt()
		s.wasCurrent = false
	}
	a.read(ctx, a.sources)
	a.catchUp(ctx)
}

// behind returns the paths that were last read before another one changed.
func (a *Agent) behind() []*source {
	return slices.DeleteFunc(slices.Clone(a.sources), func(s *source) bool { return !slices.ContainsFunc(a.sources, s.isBehind) })
}

// handleSourceUpdates makes the targets due whose sources have changed or recovered. It returns whether any source had an update.
func (a *Agent) handleSourceUpdates() (hasUpdate bool) {
	for _, t := range a.targets {
		if slices.ContainsFunc(t.sources, func(s *source) bool { return s.hasChanged || (s.hasRecovered && t.failure.keepsFile()) }) {
			t.markDue()
		}
	}
	for _, s := range a.sources {
		if s.hasVersionDropped {
			a.claims, a.pendingClaims = nil, nil
		}
		if s.hasChanged {
			a.recordRegistration(s.state.Access)
			a.noteChange()
		}
		hasUpdate = hasUpdate || s.hasUpdate()
		s.hasChanged, s.hasRecovered, s.hasVersionDropped = false, false, false
	}
	return hasUpdate
}

func forEachParallel(sources []*source, work func(*source)) {
	var group sync.WaitGroup
	for _, s := range sources {
		group.Go(func() { work(s) })
	}
	group.Wait()
}
