package agent

import (
	"errors"
	"log/slog"
	"os"
	"slices"

	"metad/integrations/agent/state"
)

// locks remembers which locks were refused, so that the agent can wait for them.
type locks struct {
	state.Locks
	log *slog.Logger
	// Set in a dry run, which takes no locks.
	isOff     bool
	conflicts []conflict
	// So that a long wait does not fill the log.
	wasWaiting, hasWarned bool
}

type conflict struct {
	purpose state.Purpose
	dests   []string
}

// take locks the destinations, or returns false if another run has locked one. If no lock file can be opened, it warns, and
// returns true with a nil file.
func (l *locks) take(purpose state.Purpose, dests []string) (file *os.File, isTaken bool) {
	if l.isOff || len(dests) == 0 {
		return nil, true
	}
	if slices.ContainsFunc(l.conflicts, func(c conflict) bool { return c.purpose == purpose && slices.Equal(c.dests, dests) }) {
		return nil, false
	}
	file, err := l.Take(purpose, dests)
	if errors.Is(err, state.ErrLocked) {
		if !l.wasWaiting {
			l.log.Info("waiting", "reason", err)
		}
		l.conflicts = append(l.conflicts, conflict{purpose, dests})
		return nil, false
	}
	if err != nil && !l.hasWarned {
		l.hasWarned = true
		l.log.Warn("cannot lock the files against other runs; pass a writable -state-dir", "error", err)
	}
	return file, true
}

func (l *locks) forgetConflicts() {
	l.wasWaiting, l.conflicts = len(l.conflicts) > 0, nil
}

func (l *locks) hasConflict(purpose state.Purpose) bool {
	return slices.ContainsFunc(l.conflicts, func(c conflict) bool { return c.purpose == purpose })
}

// hasEndedConflict tells whether a lock that was refused is free now.
func (l *locks) hasEndedConflict() bool {
	return slices.ContainsFunc(l.conflicts, func(c conflict) bool { return !l.AreTaken(c.purpose, c.dests) })
}

// hasHadVisit tells a watching agent whether a run without -watch has replaced a file. That run may have written a version
// that this agent never saw. If that version was undone, this agent sees no change, but must still restore the file.
func (a *Agent) hasHadVisit() bool {
	return a.isWatching() && !a.locks.isOff && a.visits.HasNews()
}

// renewVisited makes the targets due whose files another run has written. The caller has locked the targets.
func (a *Agent) renewVisited() {
	if !a.hasHadVisit() {
		return
	}
	isVisited := a.visits.Read()
	for _, t := range a.targets {
		if t.failure == nil && isVisited(t.RealDest) && t.seen != fingerprintOf(t.Dest) {
			t.renew()
		}
	}
}
