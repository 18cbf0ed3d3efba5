package agent

import (
	"context"
	"slices"

	"metad/integrations/agent/state"
	"metad/integrations/client"
)

// apply does all that needs no waiting for a reload or for another run: the files, then the reloads, then the failed
// tasks again. Call it again after each event.
func (a *Agent) apply(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-a.hangups:
			a.hangUp()
		default:
		}
		if a.loading.isDue {
			a.load(ctx)
		}
		a.catchUp(ctx)
		a.updateFiles(ctx)
		// The files of a new resource belong to this version too, so they come before the reloads.
		if a.loading.isDue {
			continue
		}
		a.startReloads(ctx)
		if a.isWaitingForTurn = a.isInReloads(); a.isWaitingForTurn || !a.maybeRetryAtOnce() {
			break
		}
	}
	a.updateClaims()
}

func (a *Agent) hangUp() {
	a.log.Info("reading the resources again")
	a.renewAll()
}

// updateFiles handles the due targets in their order, and queues their reloads. Targets stay due while another run has
// them, or while their reload or a slow check runs.
func (a *Agent) updateFiles(ctx context.Context) {
	a.locks.forgetConflicts()
	if !a.hasDueTask() && !a.hasHadVisit() {
		return
	}
	if isTaken := false; a.writing == nil {
		if a.writing, isTaken = a.locks.take(state.Writing, realDests(a.targets)); !isTaken {
			return
		}
	}
	a.removeLeftovers()
	a.renewVisited()
	for isFresh := false; a.sweep(ctx, &isFresh) || a.maybeRecheck(); {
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

// sweep returns whether it must be repeated. `isFresh` tells that the states were read while this run had the lock.
func (a *Agent) sweep(ctx context.Context, isFresh *bool) (again bool) {
	for _, t := range a.targets {
		if !t.isDue || !a.reserve(t) {
			continue
		}
		change, failure := t.plan()
		if change == nil {
			t.finish(failure)
			continue
		}
		needsRead := !*isFresh && t.mayBeNewer(change)
		switch {
		case t.reload.isRunning() || t.waitsForCheck():
			// The command must not see its files change.
		case ctx.Err() != nil && (needsRead || t.CheckCmd != "" && !t.hasOutcomeFor(change)):
			// A stop starts no request and no command. Files that need neither still get the version of their neighbours.
			return false
		case needsRead:
			a.readAgain(ctx)
			*isFresh = true
			return true
		case t.prepare(ctx, change):
			failure := t.replace(change)
			t.finish(failure)
			again = (failure == nil && a.markDependents(t)) || again
		}
	}
	return again
}

// maybeRecheck repeats a failed check before its reload, if a file with that reload has been replaced since. For example,
// a certificate may be checked against its key, which comes later. The reload must not meet only half of the pair.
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

// markDependents handles a destination that is a resource file or a template. It returns whether it is a template.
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

// markAffected makes the targets due whose render a successful reload has outdated. With confd, a later resource sees all
// that an earlier reload has done, such as a new file, or a disk mounted over its destination.
func (a *Agent) markAffected(r *reload) {
	// Effects only travel forward, so that two reloads can't keep each other due.
	earlier := a.reloads[:slices.Index(a.reloads, r)+1]
	isLater := false
	for _, t := range a.targets {
		isLater = isLater || t.reload == r
		if t.template != fingerprintOf(t.Src) || (isLater && !slices.Contains(earlier, t.reload) && t.isOutdated()) {
			t.isDue, a.promise = true, nil
		}
	}
}

func realDests(targets []*target) (dests []string) {
	for _, t := range targets {
		dests = append(dests, t.RealDest)
	}
	return dests
}
