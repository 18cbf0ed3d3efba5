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
	"metad/integrations/client"
	"metad/integrations/internal/durable"
)

// How often one version may replace the same file. This ends cycles of resources that write each other's templates or resource
// files.
const maxReplacements = 10

var (
	errNoAnswer = keepFileError{errors.New("no node has responded")}
	errStale    = keepFileError{errors.New("the existing file is kept, because only stale nodes have responded so far, and their data could be older than the file")}
	errCycle    = keepFileError{fmt.Errorf("the file was replaced %d times for one metadata version; check for resources that write each other's templates or resource files in a cycle", maxReplacements)}
)

// target keeps the destination file of one resource (a file in conf.d) up to date.
type target struct {
	config.Resource
	task
	agent   *Agent
	sources []*source
	// Nil without a command.
	reload *reload
	// The destination's fingerprint when this process last wrote it, or found it up to date.
	destFingerprint fingerprint
	// Whether the target's own reload has changed the destination since then, as some services do.
	isEditedByReload bool
	// The template's fingerprint, and the results of its `fileExists` calls, at the last render.
	template   fingerprint
	fileChecks render.FileChecks
	lastRender render.Cache
	// How often the file was replaced since `markDue`; see maxReplacements.
	replacements int
	// Agent.progress after the last replacement.
	replacedAt int
}

// change is a file that differs from the destination.
type change struct {
	// Nil: the destination is missing.
	old    *file
	wanted file
	// A failure to report even if the file is installed, as when a locked-out machine gets a file from the template's
	// defaults.
	failure *failure
}

// markDue makes the target due with fresh retry limits, for example because its metadata has changed.
func (t *target) markDue() {
	t.isDue, t.hasQuickRetry, t.replacements = true, true, 0
}

// lacksMetadata tells whether the target has failed for lack of metadata, as when a machine boots before it is registered. A
// later response may then help.
func (t *target) lacksMetadata() bool {
	isEmpty := slices.ContainsFunc(t.sources, func(s *source) bool { return s.state.Value == nil })
	return t.failure != nil && t.failure.err != errCycle && (t.failure.keepsFile() || (t.failure.step == client.Render && isEmpty))
}

// isOutdated tells whether the destination, or a file that the template has tested with `fileExists`, has changed since a
// successful render. A change by the target's own reload does not count.
func (t *target) isOutdated() bool {
	isOverwritten := t.destFingerprint != fingerprintOf(t.Dest) && !t.isEditedByReload && !t.reload.isRunning()
	return t.failure == nil && (isOverwritten || t.fileChecks.AreOutdated())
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
	case f.keepsFile():
		t.agent.log.Warn("keeping the file unchanged", "dest", t.Dest, "reason", f.err)
	default:
		t.agent.logFailure(&t.task, "dest", t.Dest, "version", t.version())
	}
}

// plan renders the file, and writes nothing. If both results are nil, the destination is up to date.
func (t *target) plan() (*change, *failure) {
	values, wasCurrent := snapshot{}, true
	for _, s := range t.sources {
		if !s.hasState {
			return nil, &failure{err: errNoAnswer}
		}
		values[s.path], wasCurrent = s.state.Value, wasCurrent && s.wasCurrent
	}
	if t.Mistake != "" {
		return nil, &failure{client.Render, fmt.Errorf("%s: %s", t.Name, t.Mistake)}
	}
	old, err := readDestination(t.Dest)
	if err != nil {
		return nil, &failure{client.Install, err}
	}
	uid, gid, err := t.IDs()
	if err != nil {
		return nil, &failure{client.Install, err}
	}
	t.template, t.fileChecks = fingerprintOf(t.Src), render.FileChecks{}
	content, renderErr := contentOf(t.Resource, values, &t.lastRender, t.fileChecks)
	c := &change{old: old, wanted: t.fileWith(content, old, uid, gid)}
	denied := t.accessError()
	// An unregistered machine can still get a file from the template's defaults, but a machine that is locked out cannot.
	isUsable := renderErr == nil && (denied == nil || (denied == errUnknown && t.mayUseDefaults(values)))
	switch {
	case isUsable && denied == nil && c.wanted.equals(old):
		t.agent.log.Debug("the file is up to date", "dest", t.Dest, "version", t.version())
		t.destFingerprint = fingerprintOf(t.Dest)
		return nil, nil
	case old != nil && !wasCurrent:
		return nil, &failure{err: errStale}
	case denied != nil && (old != nil || !isUsable):
		return nil, &failure{client.Render, keepFileError{denied}}
	case renderErr != nil:
		return nil, &failure{client.Render, renderErr}
	case t.replacements >= maxReplacements:
		return nil, &failure{client.Render, errCycle}
	case denied != nil:
		c.failure = &failure{client.Render, keepFileError{denied}}
	}
	return c, nil
}

func (t *target) fileWith(content []byte, old *file, uid, gid int) file {
	wanted := file{content, attributes{0o644, os.Geteuid(), os.Getegid()}}
	if t.Mode != nil {
		wanted.mode = *t.Mode
	} else if old != nil {
		wanted.mode = old.mode
	}
	if t.skipsReload(wanted, old) {
		// The command may have set the owner, and will not run to set it again.
		wanted.uid, wanted.gid = old.uid, old.gid
	}
	if uid != -1 {
		wanted.uid = uid
	}
	if gid != -1 {
		wanted.gid = gid
	}
	return wanted
}

// skipsReload tells whether the target has a one-off command, which runs only for new content, and the content is unchanged.
// It does not use t.reload, which is nil in a dry run.
func (t *target) skipsReload(wanted file, old *file) bool {
	isOneOff := func(other *target) bool { return !other.ReloadRetry && other.ReloadCmd == t.ReloadCmd }
	return t.ReloadCmd != "" && slices.ContainsFunc(t.agent.targets, isOneOff) && wanted.hasContentOf(old)
}

// destMayBeNewer tells whether another agent process may have seen a later version than this one. An untouched file does not
// rule that out, because the other process may have found nothing to change. Only a watching agent can trust an untouched file,
// because it will get any later version at once.
func (t *target) destMayBeNewer(c *change) bool {
	return c.old != nil && !t.agent.settings.DryRun && (!t.agent.isWatching() || t.destFingerprint != fingerprintOf(t.Dest))
}

// replace installs the draft that `prepare` has made ready.
func (t *target) replace(c *change) *failure {
	a, d := t.agent, t.agent.drafts[t]
	if a.settings.DryRun {
		_, err := io.WriteString(a.out, unifiedDiff(t.Dest, c.old, c.wanted))
		return cmp.Or(failedAt(client.Install, err), c.failure)
	}
	defer func() { t.destFingerprint = fingerprintOf(t.Dest) }()
	defer t.discard()
	if d.failure == nil {
		return cmp.Or(failedAt(client.Install, t.install(d.staged, c)), c.failure)
	}
	// Use a fixed name, because a failed check is retried many times.
	if kept := hiddenName(t.Dest) + rejectedSuffix; a.settings.KeepStageFile && os.Rename(d.staged, kept) == nil {
		a.log.Info("keeping the staged file for inspection", "file", kept)
	}
	// Retry at once if another task has succeeded during the check, because that may have removed the cause. If the content
	// has changed meanwhile, %v drops ErrTimeLimit from the error, so that the new content is tried even after a time-out.
	if t.hasQuickRetry = t.hasQuickRetry || d.progress < a.progress; !d.equals(&c.wanted) {
		d.failure.err = fmt.Errorf("the previously rendered content failed its check, and the latest content has not been checked yet: %v", d.failure.err)
	}
	return d.failure
}

func (t *target) install(staged string, c *change) error {
	a := t.agent
	// The marker comes first: after a crash, the file alone does not tell whether it was reloaded.
	isMarkerNew := t.reload != nil && !t.skipsReload(c.wanted, c.old) && !a.dueReloads.Has(t.Dest)
	if isMarkerNew {
		if err := a.dueReloads.Add(t.Dest); err != nil {
			a.log.Warn("cannot record the pending reload, so it would be skipped if the agent restarts first; pass a writable -state-dir", "dest", t.Dest, "error", err)
		}
	}
	if !a.isWatching() {
		a.writeLog.Add(t.RealDest)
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
	return durable.SyncFolder(filepath.Dir(t.Dest))
}
