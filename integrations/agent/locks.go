package agent

import (
	"errors"
	"log/slog"
	"os"
	"slices"

	"metad/integrations/agent/state"
)

// locks keeps two processes of the agent from working on the same destination file. It remembers which locks were refused,
// so that the agent can wait for them.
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
	kind  state.LockKind
	dests []string
}

// take locks the destinations, or returns false if another agent process has locked one. If no lock file can be opened, it
// warns, and returns true with a nil file.
func (l *locks) take(kind state.LockKind, dests []string) (file *os.File, isAcquired bool) {
	if l.isOff || len(dests) == 0 {
		return nil, true
	}
	if slices.ContainsFunc(l.conflicts, func(c conflict) bool { return c.kind == kind && slices.Equal(c.dests, dests) }) {
		return nil, false
	}
	file, err := l.Take(kind, dests)
	if errors.Is(err, state.ErrLocked) {
		if !l.wasWaiting {
			l.log.Info("waiting", "reason", err)
		}
		l.conflicts = append(l.conflicts, conflict{kind, dests})
		return nil, false
	}
	if err != nil && !l.hasWarned {
		l.hasWarned = true
		l.log.Warn("cannot lock the destination files, so concurrent agent processes may overwrite each other's changes; pass a writable -state-dir", "error", err)
	}
	return file, true
}

func (l *locks) forgetConflicts() {
	l.wasWaiting, l.conflicts = len(l.conflicts) > 0, nil
}

func (l *locks) hasConflict(kind state.LockKind) bool {
	return slices.ContainsFunc(l.conflicts, func(c conflict) bool { return c.kind == kind })
}

// hasFreedLock tells whether a lock that was refused is free now.
func (l *locks) hasFreedLock() bool {
	return slices.ContainsFunc(l.conflicts, func(c conflict) bool { return !l.AreLocked(c.kind, c.dests) })
}

// hasOutsideWrites tells a watching agent whether an agent process without -watch has replaced a file. That process may have
// written a version that this agent never saw. If that version was undone, this agent sees no change, but must still restore
// the file.
func (a *Agent) hasOutsideWrites() bool {
	return a.isWatching() && !a.locks.isOff && a.writeLog.HasNewEntries()
}

// markOutsideWritesDue makes the targets due whose files another agent process has written. The caller has locked the targets.
func (a *Agent) markOutsideWritesDue() {
	if !a.hasOutsideWrites() {
		return
	}
	wasWritten := a.writeLog.Read()
	for _, t := range a.targets {
		if t.failure == nil && wasWritten(t.RealDest) && t.destFingerprint != fingerprintOf(t.Dest) {
			t.markDue()
		}
	}
}
