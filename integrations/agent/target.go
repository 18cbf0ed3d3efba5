package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"metad/integrations/agent/config"
	"metad/integrations/agent/render"
	"metad/integrations/agent/state"
	"metad/integrations/client"
)

// How often one version may replace a file, because other resources change its template or its resource file.
const maxReplacements = 10

var (
	errNoAnswer = keptError{errors.New("no node has answered")}
	errStale    = keptError{errors.New("no current node has answered yet, and the file may be newer")}
	errCycle    = keptError{fmt.Errorf("one version has replaced it %d times; resources write each other in a cycle", maxReplacements)}
)

// target keeps the destination of one resource up to date.
type target struct {
	config.Resource
	task
	agent   *Agent
	sources []*source
	// Nil without a command.
	reload *reload
	// The destination, when it was last known to be no newer than the states.
	seen fingerprint
	// Whether its own reload has changed the destination since, as some services do.
	isEditedByReload bool
	// The template, and the files that it has asked about, at the last render.
	template fingerprint
	probes   render.Probes
	// Since the last news.
	replacements int
	// Agent.progress after the last replacement.
	replacedAt int
}

// change is a file that differs from the destination.
type change struct {
	// Nil: the destination is missing.
	old    *file
	wanted file
	// The outcome if the file is installed.
	failure *failure
}

// renew is called for news.
func (t *target) renew() {
	t.isDue, t.hasSecondTry, t.replacements = true, true, 0
}

// lacksMetadata tells that a later answer may well help, as when a machine boots before it is registered.
func (t *target) lacksMetadata() bool {
	isEmpty := slices.ContainsFunc(t.sources, func(s *source) bool { return s.state.Value == nil })
	return t.failure != nil && t.failure.err != errCycle && (t.failure.isKept() || (t.failure.step == client.Render && isEmpty))
}

// isOutdated tells whether the machine has changed since a successful render, other than by the target's own reload.
func (t *target) isOutdated() bool {
	isOverwritten := t.seen != fingerprintOf(t.Dest) && !t.isEditedByReload && !t.reload.isRunning()
	return t.failure == nil && (isOverwritten || t.probes.AreOutdated())
}

func (t *target) version() (version uint64) {
	for _, s := range t.sources {
		version = max(version, s.state.Version)
	}
	return version
}

func (t *target) finish(f *failure) {
	t.agent.finish(&t.task, f)
	t.isEditedByReload = false
	switch {
	case f == nil || f.err == errNoAnswer:
	case f.isKept():
		t.agent.log.Warn("keeping the file", "dest", t.Dest, "reason", f.err)
	default:
		t.agent.logFailure(&t.task, "dest", t.Dest, "version", t.version())
	}
}

// plan renders the file, and changes nothing. Without a change and a failure, the destination is right.
func (t *target) plan() (*change, *failure) {
	values, wasCurrent := snapshot{}, true
	for _, s := range t.sources {
		if !s.hasState {
			return nil, &failure{err: errNoAnswer}
		}
		values[s.path], wasCurrent = s.state.Value, wasCurrent && s.wasCurrent
	}
	old, err := readDestination(t.Dest)
	if err != nil {
		return nil, &failure{client.Install, err}
	}
	t.template, t.probes = fingerprintOf(t.Src), render.Probes{}
	content, renderErr := contentOf(t.Resource, values, t.probes)
	c := &change{old: old, wanted: t.fileWith(content, old)}
	lockOut := t.lockOut()
	doubt := cmp.Or(lockOut, t.possibleLockOut(values))
	isUsable := renderErr == nil && (doubt == nil || ((lockOut == nil || lockOut == errUnknown) && t.mayUseDefaults(values)))
	switch {
	case isUsable && lockOut == nil && c.wanted.equals(old):
		t.agent.log.Debug("the file is up to date", "dest", t.Dest, "version", t.version())
		t.seen = fingerprintOf(t.Dest)
		return nil, nil
	case old != nil && !wasCurrent:
		return nil, &failure{err: errStale}
	case doubt != nil && (old != nil || !isUsable):
		return nil, &failure{client.Render, keptError{doubt}}
	case renderErr != nil:
		return nil, &failure{client.Render, renderErr}
	case t.replacements >= maxReplacements:
		return nil, &failure{client.Render, errCycle}
	case lockOut != nil:
		c.failure = &failure{client.Render, keptError{lockOut}}
	}
	return c, nil
}

func (t *target) fileWith(content []byte, old *file) file {
	wanted := file{content, attributes{0o644, t.UID, t.GID}}
	if t.Mode != nil {
		wanted.mode = *t.Mode
	} else if old != nil {
		wanted.mode = old.mode
	}
	return wanted
}

// mayBeNewer tells whether another run may have handled the destination with a later version than that of the states.
// That run may have found nothing to change, so the file proves nothing. Only a watching agent may trust an untouched
// file, because it will get the later version at once.
func (t *target) mayBeNewer(c *change) bool {
	return c.old != nil && !t.agent.settings.DryRun && (!t.agent.isWatching() || t.seen != fingerprintOf(t.Dest))
}

// replace installs the draft that `prepare` has made ready.
func (t *target) replace(c *change) *failure {
	a, d := t.agent, t.agent.drafts[t]
	if a.settings.DryRun {
		_, err := io.WriteString(a.out, difference(t.Dest, c.old, c.wanted))
		return cmp.Or(failedAt(client.Install, err), c.failure)
	}
	defer func() { t.seen = fingerprintOf(t.Dest) }()
	defer t.discard()
	if d.failure == nil {
		return cmp.Or(failedAt(client.Install, t.install(d.staged, c)), c.failure)
	}
	// A failed check is tried again and again, so there is only one such file.
	if kept := hiddenName(t.Dest) + rejectedSuffix; a.settings.KeepStageFile && os.Rename(d.staged, kept) == nil {
		a.log.Info("keeping the staged file", "file", kept)
	}
	// A task that has succeeded during the check may help it. A later content gets its try even after a time-out.
	if t.hasSecondTry = t.hasSecondTry || d.progress < a.progress; !d.equals(&c.wanted) {
		d.failure.err = fmt.Errorf("for an earlier content: %v", d.failure.err)
	}
	return d.failure
}

func (t *target) install(staged string, c *change) error {
	a := t.agent
	// The marker comes first: after a crash, the file alone does not tell whether it was reloaded.
	isMarkerNew := t.reload != nil && !a.dueReloads.Has(t.Dest)
	if isMarkerNew {
		if err := a.dueReloads.Add(t.Dest); err != nil {
			a.log.Warn("a restart would forget this reload; pass a writable -state-dir", "dest", t.Dest, "error", err)
		}
	}
	if !a.isWatching() {
		a.visits.Add(t.RealDest)
	}
	if err := c.wanted.install(staged, t.Dest, c.old); err != nil {
		if isMarkerNew {
			a.clearReload(t.Dest)
		}
		return err
	}
	a.stops.Clear(t.Dest)
	a.progress++
	t.replacements, t.replacedAt = t.replacements+1, a.progress
	a.log.Info("the file has been updated", "dest", t.Dest, "version", t.version())
	return state.SyncFolder(filepath.Dir(t.Dest))
}
