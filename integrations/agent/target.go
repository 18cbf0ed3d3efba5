package agent

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"metad/integrations/agent/config"
	"metad/integrations/client"
)

var (
	errNoAnswer = errors.New("no node has answered")
	errStale    = errors.New("no current node has answered yet, and the file may be newer")
)

// target keeps the destination of one resource up to date.
type target struct {
	config.Resource
	agent   *Agent
	sources []*source
	// Whether another attempt is due.
	isOutdated bool
	// Of the last attempt. Nil: applied.
	failure *failure
}

type failure struct {
	// Empty if the agent did not try to apply an answer.
	step client.Step
	err  error
}

// lacksMetadata tells that only another answer can help.
func (f *failure) lacksMetadata() bool {
	return f != nil && (f.step == "" || errors.Is(f.err, errMissing))
}

func (t *target) needsRetry() bool {
	return t.failure != nil && (!t.failure.lacksMetadata() || t.isReloadDue())
}

func (t *target) hasProblem() bool {
	return slices.ContainsFunc(t.sources, func(s *source) bool { return s.problem != "" })
}

func (t *target) version() (version uint64) {
	for _, s := range t.sources {
		version = max(version, s.state.Version)
	}
	return version
}

func (t *target) sync(ctx context.Context) {
	t.isOutdated = false
	updated := t.update(ctx)
	// A reload that is due from an earlier version does not depend on this one.
	reloaded := t.reload(ctx)
	t.failure = cmp.Or(updated, reloaded)
	for _, f := range []*failure{updated, reloaded} {
		switch {
		case f == nil || ctx.Err() != nil || errors.Is(f.err, errNoAnswer):
		case f.lacksMetadata():
			t.agent.log.Warn("keeping the file", "dest", t.Dest, "reason", f.err)
		default:
			t.agent.log.Error(string(f.step)+" failed", "dest", t.Dest, "version", t.version(), "error", f.err)
		}
	}
}

func (t *target) update(ctx context.Context) *failure {
	values, wasCurrent := snapshot{}, true
	for _, s := range t.sources {
		if !s.hasState {
			return &failure{err: errNoAnswer}
		}
		values[s.path], wasCurrent = s.state.Value, wasCurrent && s.wasCurrent
	}
	content, renderErr := contentOf(t.Resource, values)
	missing := values.findMissing()
	old, readErr := readDestination(t.Dest)
	wanted := t.fileWith(content, old)
	switch {
	case readErr != nil:
		return &failure{client.Install, readErr}
	case renderErr == nil && wanted.equals(old):
		t.agent.log.Debug("the file is up to date", "dest", t.Dest, "version", t.version())
		return nil
	case old != nil && !wasCurrent:
		return &failure{err: errStale}
	// A 404 may mean that the machine is not registered. Like confd, use the template's defaults, but only for a new file.
	case missing != nil && (old != nil || renderErr != nil):
		return &failure{client.Render, missing}
	case renderErr != nil:
		return &failure{client.Render, renderErr}
	case t.agent.settings.DryRun:
		_, err := io.WriteString(t.agent.out, difference(t.Dest, old, wanted))
		return failedAt(client.Install, err)
	}
	return t.replace(ctx, wanted)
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

func (t *target) replace(ctx context.Context, wanted file) *failure {
	staged, err := wanted.stage(t.Dest)
	if err != nil {
		return &failure{client.Install, err}
	}
	if err := t.check(ctx, staged); err != nil {
		t.discard(staged)
		return &failure{client.Check, err}
	}
	defer os.Remove(staged)
	// This comes first: after a crash, the file alone does not tell whether it was reloaded.
	if t.ReloadCmd != "" {
		if err := t.agent.reloads.add(t.Dest); err != nil {
			t.agent.log.Warn("a restart would forget this reload; pass a writable -state-dir", "dest", t.Dest, "error", err)
		}
	}
	if err := wanted.install(staged, t.Dest); err != nil {
		return &failure{client.Install, err}
	}
	t.agent.log.Info("the file has been updated", "dest", t.Dest, "version", t.version())
	return nil
}

// discard keeps at most one file for each destination, because a failed check is tried again and again.
func (t *target) discard(staged string) {
	defer os.Remove(staged)
	if kept := rejectedName(t.Dest); t.agent.settings.KeepStageFile && os.Rename(staged, kept) == nil {
		t.agent.log.Info("keeping the staged file", "file", kept)
	}
}

func (t *target) check(ctx context.Context, staged string) error {
	command, err := t.CheckCommand(staged)
	if err != nil || command == "" {
		return err
	}
	return runCommand(ctx, command, t.agent.settings.CommandTimeout)
}

func (t *target) isReloadDue() bool {
	return t.ReloadCmd != "" && !t.agent.settings.DryRun && t.agent.reloads.has(t.Dest)
}

func (t *target) reload(ctx context.Context) *failure {
	if !t.isReloadDue() {
		return nil
	}
	if err := runCommand(ctx, t.ReloadCmd, t.agent.settings.CommandTimeout); err != nil {
		return &failure{client.Reload, err}
	}
	t.agent.log.Info("reloaded", "dest", t.Dest)
	if err := t.agent.reloads.remove(t.Dest); err != nil {
		t.agent.log.Warn("a restart may repeat this reload", "dest", t.Dest, "error", err)
	}
	return nil
}

func failedAt(step client.Step, err error) *failure {
	if err == nil {
		return nil
	}
	return &failure{step, err}
}
