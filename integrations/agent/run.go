package agent

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/agent/state"
	"metad/integrations/client"
)

// This file has the main loops of the agent's three modes: -once, -watch, and reading at an interval.

const (
	// How often the agent checks whether another agent process has released its locks.
	lockPause = 25 * time.Millisecond
	// Most reloads end within this time. The agent delays its next long poll until then, so that the poll can carry their
	// claim.
	quickReload = 300 * time.Millisecond
)

// Run works until the context ends, and then waits for the running commands. Only with Settings.Once does it end by itself, or
// return an error. Each signal on `hangups` makes it read the resources again.
func (a *Agent) Run(ctx context.Context, hangups <-chan os.Signal) error {
	a.hangups = hangups
	// Remove staged copies before the first request, because the nodes may be unreachable for a long time.
	a.cleanUpAtStart()
	if a.pacing.isOn && !a.settings.Once {
		defer a.presence.start(ctx)()
	}
	switch {
	case a.settings.Once:
		return a.runOnce(ctx)
	case a.settings.Watch:
		a.runWatching(ctx)
	default:
		a.runAtIntervals(ctx)
	}
	a.shutDown(ctx)
	return nil
}

func (a *Agent) isWatching() bool {
	return a.settings.Watch && !a.settings.Once
}

func (a *Agent) runOnce(ctx context.Context) error {
	// If a command of another agent has started this process, that agent is waiting for it. Waiting for that agent's reloads
	// would deadlock. This process also sends no claim, and leaves that to the other agent.
	isNested := command.IsNested()
	deadline := time.Now().Add(a.settings.RetryFor)
	for ctx.Err() == nil {
		a.read(ctx, a.sources)
		a.settleOnce(ctx, isNested)
		if !slices.ContainsFunc(a.targets, (*target).lacksMetadata) || !time.Now().Before(deadline) {
			break
		}
		client.Sleep(ctx, min(a.timing.backoff.After(1), time.Until(deadline)))
	}
	a.shutDown(ctx)
	if !isNested {
		a.report(ctx)
	}
	failed := slices.DeleteFunc(slices.Clone(a.targets), func(t *target) bool {
		if t.isDue {
			return isNested && ctx.Err() == nil && !a.locks.hasConflict(state.Writing)
		}
		r := t.reload
		return t.failure == nil && (r == nil || (r.failure == nil && !r.isDue) || (!r.isFinal && !a.dueReloads.Has(t.Dest)))
	})
	if len(failed) > 0 {
		return fmt.Errorf("%d of %d files are not applied; the first of them is %s", len(failed), len(a.targets), failed[0].Dest)
	}
	if a.loading.failure != nil {
		return a.loading.failure.err
	}
	return nil
}

// settleOnce applies the metadata that was read. It gives up on files that another agent process keeps locked for too long.
func (a *Agent) settleOnce(ctx context.Context, isNested bool) {
	timeout := a.settings.RetryFor + a.settings.CommandWait()
	for a.apply(ctx); !a.isSettled() && ctx.Err() == nil; a.apply(ctx) {
		if slices.ContainsFunc(a.reloads, (*reload).isActive) || len(a.drafts) > 0 || a.pacing.isWorking {
			a.wait(ctx, nil)
			continue
		}
		if (isNested && !a.locks.hasConflict(state.Writing)) || timeout <= 0 {
			return
		}
		began := time.Now()
		a.waitUntil(ctx, began.Add(timeout))
		timeout -= time.Since(began)
	}
}

func (a *Agent) runAtIntervals(ctx context.Context) {
	interval := time.Duration(a.settings.IntervalSeconds) * time.Second
	for ctx.Err() == nil {
		a.read(ctx, a.sources)
		// A reload that hangs does not hold up the next round.
		next := time.Now().Add(max(interval, time.Second))
		for a.apply(ctx); !a.isSettled() && time.Now().Before(next) && ctx.Err() == nil; a.apply(ctx) {
			a.waitUntil(ctx, next)
		}
		a.report(ctx)
		if a.isSettled() {
			pause := interval
			hasProblem := slices.ContainsFunc(a.sources, func(s *source) bool { return s.problem != "" })
			if hasProblem || slices.ContainsFunc(a.tasks(), func(t *task) bool { return t.failure != nil }) {
				a.retries++
				pause = min(pause, a.timing.backoff.After(a.retries))
			} else {
				a.retries = 0
			}
			a.waitUntil(ctx, time.Now().Add(pause))
		}
		// Like confd, read the resource files again before each round.
		a.markAllDue()
	}
}

// runWatching applies each change until the context ends.
func (a *Agent) runWatching(ctx context.Context) {
	a.read(ctx, a.sources)
	var retryAt time.Time
	for a.apply(ctx); ctx.Err() == nil; a.apply(ctx) {
		if slices.ContainsFunc(a.tasks(), (*task).needsRetry) {
			retryAt = cmp.Or(retryAt, time.Now().Add(a.timing.backoff.After(a.retries+1)))
		} else {
			retryAt = time.Time{}
			if a.isSettled() {
				a.retries = 0
			}
		}
		// The end of this time costs the nodes some requests, so agents that one change has woken must not reach it together.
		a.poll(ctx, cmp.Or(retryAt, time.Now().Add(12*time.Hour+rand.N(12*time.Hour))))
		if a.handleSourceUpdates() {
			a.retries = 0
			if soon := time.Now().Add(a.timing.backoff.After(1)); soon.Before(retryAt) {
				retryAt = soon
			}
		}
		if !retryAt.IsZero() && !time.Now().Before(retryAt) {
			a.retries, retryAt = a.retries+1, time.Time{}
			a.retry()
		}
	}
}

// poll holds a long poll for each path, until one of them or another event needs attention.
func (a *Agent) poll(ctx context.Context, until time.Time) {
	if len(a.sources) == 0 {
		a.waitUntil(ctx, until)
		return
	}
	// Copy the claims before the goroutine starts, because a.wait may replace them.
	claims, behind, isSettled := a.claimsForPolls(), a.behind(), a.isSettled()
	// nextReloadAt is slowReload after the start of the newest running reload, so the pause ends quickReload after that
	// start.
	pause := time.Until(a.nextReloadAt().Add(quickReload - a.timing.slowReload))
	polls, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func(sources []*source) {
		defer close(ended)
		if pause > 0 {
			client.Sleep(polls, pause)
		}
		forEachParallel(sources, func(s *source) {
			defer cancel()
			if polls.Err() == nil {
				// End the poll at any response, even one without a change, in three cases. While work is unfinished, the
				// old claim may not hold for the response's version. If the path has no claim, or was last read before
				// another path changed, the response may make a new claim possible.
				s.wait(polls, claims[s], until, !isSettled || claims[s].Version == 0 || slices.Contains(behind, s))
			}
		})
	}(a.sources)
	a.wait(ctx, polls.Done())
	cancel()
	<-ended
}

func (a *Agent) waitUntil(ctx context.Context, until time.Time) {
	timer, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	a.wait(ctx, timer.Done())
}

// wait returns when `done` is closed, or at the next event that gives the agent work. It must not touch the sources, which the
// long polls use at the same time.
func (a *Agent) wait(ctx context.Context, done <-chan struct{}) {
	var nextReload, lockPoll, settled <-chan time.Time
	if a.pacing.awaitsSettling {
		settled = time.After(time.Until(a.settlesAt()))
	}
	if a.isWaitingForReload {
		nextReload = time.After(time.Until(a.nextReloadAt()))
	}
	if len(a.locks.conflicts) > 0 {
		lockPoll = time.Tick(lockPause)
	}
	for {
		select {
		case <-lockPoll:
			if !a.locks.hasFreedLock() {
				continue
			}
		case ended := <-a.ended:
			a.endReload(ended)
		case d := <-a.checked:
			d.isRunning = false
		case finish := <-a.pacing.ended:
			finish()
		case slot := <-a.presence.seenSlots:
			a.releaseAbandoned(ctx, slot)
			continue
		case <-a.hangups:
			a.handleSIGHUP()
		case <-settled:
		case <-nextReload:
		case <-done:
		case <-ctx.Done():
		}
		return
	}
}
