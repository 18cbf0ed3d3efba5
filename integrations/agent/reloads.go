package agent

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/agent/state"
	"metad/integrations/client"
	"metad/integrations/internal/durable"
)

var errUnknownOutcome = errors.New("the agent stopped while reload_cmd ran, so the outcome is unknown; " +
	"check the service, and then restart the agent to clear this failure")

// reload is one distinct reload_cmd, with the targets (destination files) that share it. The command runs once, after all their
// changed files are replaced.
type reload struct {
	task
	line    string
	targets []*target
	// Whether this process has locked the targets. Outside of Agent.updateFiles, that means that the command is queued or running.
	isReserved bool
	lock       *os.File
	// When the command was queued. Zero if it is not queued.
	queuedAt time.Time
	// Zero unless the command runs.
	startedAt time.Time
	// Whether this process has ever started or postponed the command; see maybePostpone.
	wasAttempted bool
}

type endedReload struct {
	*reload
	// The destinations that the command was run for.
	dests []string
	// Whether the command is probably one that restarts the agent.
	mayRestart bool
	// Whether the agent was stopping when the command ended, and so cannot report a failure to the nodes.
	isStopping bool
	err        error
}

func (r *reload) isActive() bool  { return r.isReserved }
func (r *reload) isRunning() bool { return r != nil && !r.startedAt.IsZero() }
func (r *reload) isQueued() bool  { return r.isReserved && !r.isRunning() }

// timeout returns the longest time limit among the resources that share the command.
func (r *reload) timeout() (longest time.Duration) {
	for _, t := range r.targets {
		longest = max(longest, t.ReloadTimeout)
	}
	return longest
}

func (r *reload) release() {
	state.Release(r.lock)
	r.isReserved, r.lock, r.startedAt = false, nil, time.Time{}
}

// groupReloads gives all targets with the same command one shared reload. A running reload is kept until it ends, even if no
// target has it any more.
func (a *Agent) groupReloads() {
	known := a.reloads
	a.reloads = nil
	for _, r := range known {
		r.targets = nil
		if r.isQueued() {
			// Its lock may not cover the new targets.
			r.release()
			r.isDue = true
		}
	}
	for _, t := range a.targets {
		if t.reload = nil; t.ReloadCmd == "" || a.settings.DryRun {
			continue
		}
		i := slices.IndexFunc(known, func(r *reload) bool { return r.line == t.ReloadCmd })
		if i < 0 {
			i, known = len(known), append(known, &reload{line: t.ReloadCmd})
		}
		if t.reload = known[i]; t.reload.targets == nil {
			a.reloads = append(a.reloads, t.reload)
		}
		t.reload.targets = append(t.reload.targets, t)
	}
	a.reloads = append(a.reloads, slices.DeleteFunc(known, func(r *reload) bool { return r.targets != nil || !r.isRunning() })...)
}

// reserve takes the lock for the target's reload. It returns false while another agent process, or a command that an earlier
// one has left running, holds that lock.
func (a *Agent) reserve(t *target) bool {
	r := t.reload
	if r == nil || r.isRunning() {
		return true
	}
	if !a.maybeLock(r) {
		return false
	}
	r.hasQuickRetry = r.hasQuickRetry || t.hasQuickRetry
	return true
}

func (a *Agent) maybeLock(r *reload) bool {
	if !r.isReserved {
		r.lock, r.isReserved = a.locks.take(state.Reloading, realDests(r.targets))
	}
	return r.isReserved
}

// queueReloads queues each reserved reload that has a file that was replaced, even by an earlier agent process, and not yet
// reloaded. It releases the locks of the others.
func (a *Agent) queueReloads() {
	now := time.Now()
	for _, r := range a.reloads {
		if r.isDue {
			a.maybeLock(r)
		}
		if !r.isQueued() {
			continue
		}
		if slices.ContainsFunc(r.targets, func(t *target) bool { return a.drafts[t] != nil }) {
			// One of its files is still being checked, or waits for a slot. The command must not run with only some of its files replaced.
			r.release()
			r.isDue = true
		} else if a.replacedTargets(r) == nil {
			a.skip(r)
		} else if r.queuedAt.IsZero() {
			r.queuedAt = now
		}
	}
}

// skip releases a reload that has no replaced file. If its last attempt has failed and is not retried, the agent keeps
// reporting that failure. It also reports a one-off command that an earlier process has started, and that has not succeeded.
func (a *Agent) skip(r *reload) {
	defer r.release()
	r.queuedAt, r.isDue = time.Time{}, false
	if dests := a.takeStarted(r); dests != nil {
		r.isFinal, a.pendingClaims = true, nil
		a.finish(&r.task, &failure{client.Reload, errUnknownOutcome})
		a.logFailure(&r.task, "dest", dests[0], "files", len(dests))
	} else if !r.isFinal {
		a.finish(&r.task, nil)
	}
}

// takeStarted removes and returns the reload's destinations in Agent.started. The caller must hold the reload's lock.
func (a *Agent) takeStarted(r *reload) (dests []string) {
	for _, t := range r.targets {
		if a.started.Has(t.Dest) {
			dests = append(dests, t.Dest)
			// If the marker stays, the next process only reports a failure once more.
			_ = a.started.Remove(t.Dest)
		}
	}
	return dests
}

func (a *Agent) replacedTargets(r *reload) (replaced []*target) {
	for _, t := range r.targets {
		if a.dueReloads.Has(t.Dest) {
			replaced = append(replaced, t)
		}
	}
	return replaced
}

// nextReloadAt returns when the next reload may start. Reloads run one after the other, because one may depend on an earlier one.
// But a running reload delays the others by at most slowReload, and not at all if it timed out last time.
func (a *Agent) nextReloadAt() (at time.Time) {
	for _, r := range a.reloads {
		if slowAt := r.startedAt.Add(a.timing.slowReload); r.isRunning() && !r.hasTimedOut() && slowAt.After(at) {
			at = slowAt
		}
	}
	return at
}

// hasImminentReloads tells whether a reload waits for its turn, or is expected to end soon.
func (a *Agent) hasImminentReloads() bool {
	return slices.ContainsFunc(a.reloads, (*reload).isQueued) || time.Now().Before(a.nextReloadAt())
}

// startReloads starts the queued reloads, the oldest first. If they started in the order of their files, a first file
// that keeps changing would starve the others.
func (a *Agent) startReloads(ctx context.Context) {
	byAge := func(x, y *reload) int { return x.queuedAt.Compare(y.queuedAt) }
	for _, r := range slices.SortedStableFunc(slices.Values(a.reloads), byAge) {
		if r.isQueued() && ctx.Err() == nil && !time.Now().Before(a.nextReloadAt()) {
			a.start(ctx, r)
		}
	}
}

func (a *Agent) start(ctx context.Context, r *reload) {
	r.queuedAt = time.Time{}
	ended := endedReload{reload: r}
	run := command.Command{Line: r.line, Limit: r.timeout(), Lock: r.lock}
	replaced := a.replacedTargets(r)
	for _, t := range replaced {
		ended.dests, run.Markers = append(ended.dests, t.Dest), append(run.Markers, a.dueReloads.File(t.Dest))
	}
	if ended.dests == nil {
		a.skip(r)
		return
	}
	if a.maybePostpone(r, ended.dests[0]) {
		return
	}
	run.Markers = append(run.Markers, a.stops.File(ended.dests[0]))
	ended.mayRestart = a.mayRestart(r.line, replaced)
	run.StopWait = a.stopWait(ended.mayRestart)
	if i := slices.IndexFunc(r.targets, (*target).needsRetry); i >= 0 {
		// Reload anyway. Otherwise one broken file would block all others with this command, and its check may even need this
		// reload.
		a.log.Warn("running reload_cmd although another file that shares this command could not be updated", "dest", ended.dests[0], "failed", r.targets[i].Dest)
	}
	if dests := a.takeStarted(r); dests != nil {
		a.log.Warn("the outcome of the previous reload is unknown; reloading because a file has changed", "dest", dests[0])
	}
	if r.isFinal = slices.ContainsFunc(r.targets, func(t *target) bool { return !t.ReloadRetry }); r.isFinal {
		// Replace the markers before the command starts, so that it is not repeated after a crash either.
		for _, dest := range ended.dests {
			if err := a.started.Add(dest); err != nil {
				a.log.Warn("cannot record that reload_cmd has started, so its failure would go unreported after an agent restart; pass a writable -state-dir", "dest", dest, "error", err)
			}
			run.Markers = append(run.Markers, a.started.File(dest))
			a.clearReload(dest)
		}
		if err := durable.SyncFolder(a.settings.StateDir); err != nil {
			a.log.Warn("cannot sync the state folder, so reload_cmd may run again after a power failure", "dest", ended.dests[0], "error", err)
		}
	}
	r.startedAt, r.isDue = time.Now(), false
	a.noteReloadStart()
	go func() {
		done := make(chan struct{})
		go a.logWhileRunning(ended.dests[0], done)
		ended.err = a.runAndCountStops(ctx, run, ended.dests[0])
		close(done)
		ended.isStopping = ctx.Err() != nil
		a.ended <- ended
	}()
}

func (a *Agent) logWhileRunning(dest string, done <-chan struct{}) {
	for began := time.Now(); ; {
		select {
		case <-done:
			return
		case <-time.After(a.timing.lateReload):
			a.log.Warn("reload_cmd is still running, so its files are not updated and the version is not reported as applied; to limit its time, set reload_timeout",
				"dest", dest, "running", time.Since(began).Round(time.Second))
		}
	}
}

func (a *Agent) endReload(ended endedReload) {
	r, about := ended.reload, []any{"dest", ended.dests[0], "files", len(ended.dests)}
	// A command that was killed by the agent's stop normally stays due. But if it restarts the agent, count it as a success,
	// or it would restart the agent for ever. A one-off command is never repeated, so it needs no such exception.
	if errors.Is(ended.err, command.ErrStopped) && ended.mayRestart && !r.isFinal {
		ended.err = nil
	}
	if errors.Is(ended.err, command.ErrLeftRunning) {
		a.log.Info("the agent is stopping; reload_cmd continues in the background", about...)
		// The command keeps the lock, so the next agent process waits for its outcome.
		r.lock.Close()
		r.lock, r.startedAt = nil, time.Time{}
		return
	}
	defer r.release()
	a.noteReloadEnd(ended.err)
	if ended.err == nil || !ended.isStopping {
		a.takeStarted(r)
	}
	for _, t := range r.targets {
		t.isEditedByReload = t.destFingerprint != fingerprintOf(t.Dest)
	}
	if ended.err == nil {
		a.progress++
		a.log.Info("reloaded", about...)
		for _, dest := range ended.dests {
			a.clearReload(dest)
		}
		a.markAffected(r)
	}
	a.finish(&r.task, failedAt(client.Reload, ended.err))
	a.advancePendingClaims(r)
	if ended.err != nil {
		a.logFailure(&r.task, about...)
	}
	if r.targets == nil {
		a.reloads = slices.DeleteFunc(a.reloads, func(other *reload) bool { return other == r })
	}
}

func (a *Agent) clearReload(dest string) {
	a.stops.Clear(dest)
	if err := a.dueReloads.Remove(dest); err != nil {
		a.log.Warn("cannot clear the pending reload marker, so reload_cmd may run again after an agent restart", "dest", dest, "error", err)
	}
}
