package agent

import (
	"context"
	"slices"

	"metad/integrations/agent/state"
	"metad/integrations/client"
)

// This file is the agent's main step: it brings each destination file (a target) up to date, and then runs the reload commands.

// apply updates the files, starts the reloads, and retries failed tasks. It returns when the remaining work must wait for a
// reload or for another agent process. Call it again after each event.
func (a *Agent) apply(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-a.hangups:
			a.handleSIGHUP()
		default:
		}
		if a.loading.isDue {
			a.load(ctx)
		}
		a.catchUp(ctx)
		a.updateFiles(ctx)
		// A resource file has changed. Load it and write its files before any reload, because they belong to the same version.
		if a.loading.isDue {
			continue
		}
		a.startReloads(ctx)
		if a.isWaitingForReload = a.hasImminentReloads(); a.isWaitingForReload || !a.maybeRetryAtOnce() {
			break
		}
	}
	a.pace(ctx)
	a.updateClaims()
}

func (a *Agent) handleSIGHUP() {
	a.log.Info("received SIGHUP; reading the resources again")
	a.markAllDue()
}

// updateFiles handles the due targets in order, and queues their reloads. A target stays due while another agent process has
// locked it, while its reload or a slow check is running, or while it waits for a slot.
func (a *Agent) updateFiles(ctx context.Context) {
	a.locks.forgetConflicts()
	a.pacing.awaitsSettling = false
	if !a.hasDueTask() && !a.hasOutsideWrites() {
		return
	}
	if isAcquired := false; a.writing == nil {
		if a.writing, isAcquired = a.locks.take(state.Writing, realDests(a.targets)); !isAcquired {
			return
		}
	}
	a.removeLeftovers()
	a.markOutsideWritesDue()
	for isFresh := false; a.updateDueTargets(ctx, &isFresh) || a.maybeRecheck(); {
	}
	for t, d := range a.drafts {
		if !d.isRunning && (!t.isDue || !slices.Contains(a.targets, t) || ctx.Err() != nil) {
			t.discard()
		}
	}
	if a.queueReloads(); len(a.drafts) == 0 {
		a.unlock()
	}
}

func (a *Agent) unlock() {
	state.Release(a.writing)
	a.writing = nil
}

// updateDueTargets makes one pass over the due targets, and returns whether another pass is needed. `isFresh` is true once the
// metadata has been read under the lock that this process holds.
func (a *Agent) updateDueTargets(ctx context.Context, isFresh *bool) (again bool) {
	for _, t := range a.targets {
		if !t.isDue || !a.reserve(t) {
			continue
		}
		change, failure := t.plan()
		if change == nil {
			t.finish(failure)
			continue
		}
		needsRead := !*isFresh && t.destMayBeNewer(change)
		switch {
		case t.reload.isRunning() || t.waitsForCheck():
			// The target stays due: a running command must not see its files change.
		case ctx.Err() != nil && (needsRead || t.CheckCmd != "" && !t.hasOutcomeFor(change)):
			// The agent is stopping, so it starts no request and no check. The pass ends at the first target that needs
			// one, and the later targets stay due too.
			return false
		case needsRead:
			a.readAgain(ctx)
			*isFresh = true
			return true
		case t.prepare(ctx, change) && !a.holdsBack(t, change):
			failure := t.replace(change)
			t.finish(failure)
			again = (failure == nil && a.markDependents(t)) || again
		}
	}
	return again
}

// maybeRecheck makes a failed check due again if another file with the same reload has been replaced since. For example, a
// certificate fails its check until its key, which comes later, is installed. The reload must not run with only half of the
// pair.
func (a *Agent) maybeRecheck() (hasRetry bool) {
	for _, t := range a.targets {
		if t.isDue || t.reload == nil || t.failure == nil || t.failure.step != client.Check || t.hasTimedOut() {
			continue
		}
		if slices.ContainsFunc(t.reload.targets, func(other *target) bool { return other.replacedAt > t.progress }) {
			t.isDue, hasRetry = true, true
		}
	}
	return hasRetry
}

// markDependents is called after a file is written. If that is a resource file, conf.d must be read again. If it is a
// template, the targets that use it become due, and the result is true.
func (a *Agent) markDependents(written *target) (isTemplate bool) {
	if a.settings.DryRun {
		return false
	}
	a.loading.isDue = a.loading.isDue || a.folder.IsWrittenBy(written.Resource)
	for _, t := range a.targets {
		if t.RealSrc == written.RealDest {
			t.isDue, isTemplate = true, true
		}
	}
	return isTemplate
}

// markAffected makes the targets due that a successful reload has made out of date. This matches confd, where a later resource
// sees all effects of an earlier reload, such as a new file, or a disk mounted over its destination.
func (a *Agent) markAffected(r *reload) {
	// Apart from changed templates, a reload affects only later targets. Otherwise two reloads could trigger each other for
	// ever.
	earlier := a.reloads[:slices.Index(a.reloads, r)+1]
	isLater := false
	for _, t := range a.targets {
		isLater = isLater || t.reload == r
		if t.template != fingerprintOf(t.Src) || (isLater && !slices.Contains(earlier, t.reload) && t.isOutdated()) {
			t.isDue, a.pendingClaims = true, nil
		}
	}
}

func realDests(targets []*target) (dests []string) {
	for _, t := range targets {
		dests = append(dests, t.RealDest)
	}
	return dests
}
