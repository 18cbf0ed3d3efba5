package agent

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"metad/integrations/agent/command"
	"metad/integrations/client"
)

// task is a part of applying a version that can fail, and is then tried again: a file, a reload, or reading conf.d.
type task struct {
	// Whether an attempt is wanted as soon as possible.
	isDue bool
	// Whether a failure is retried once without a pause, before it is reported to the nodes.
	hasQuickRetry bool
	// Whether a failure of the last attempt must not be retried, because of `reload_retry = false`.
	isFinal bool
	// Of the last attempt. Nil: success.
	failure *failure
	// Agent.progress at the end of the last attempt.
	progress int
}

type failure struct {
	// The step that has failed. Empty if the agent had no usable response to apply; it then claims nothing.
	step client.Step
	err  error
}

func failedAt(step client.Step, err error) *failure {
	if err == nil {
		return nil
	}
	return &failure{step, err}
}

// keepFileError is a reason to keep the old file. A retry can't help; only new metadata can.
type keepFileError struct{ error }

func (f *failure) keepsFile() bool {
	return f != nil && errors.As(f.err, new(keepFileError))
}

func (t *task) needsRetry() bool {
	return t.failure != nil && !t.failure.keepsFile() && !t.isFinal
}

func (t *task) hasTimedOut() bool {
	return t.failure != nil && errors.Is(t.failure.err, command.ErrTimeLimit)
}

// A command that has used up its time limit gets no second try, because that would double the wait for the claim.
func (t *task) getsQuickRetry() bool {
	return t.hasQuickRetry && !t.hasTimedOut() && !t.isFinal
}

// finish records the outcome of an attempt. `f` is nil for a success.
func (a *Agent) finish(t *task, f *failure) {
	t.isDue, t.failure, t.progress = false, f, a.progress
}

func (a *Agent) logFailure(t *task, attributes ...any) {
	level, message := slog.LevelError, string(t.failure.step)+" failed"
	if t.getsQuickRetry() {
		level, message = slog.LevelWarn, message+"; trying again"
	} else if t.isFinal {
		message += "; reload_retry is false, so the command runs again only when the content of one of its files changes"
	}
	a.log.Log(context.Background(), level, message, append(attributes, "error", t.failure.err)...)
}

// tasks returns all tasks except the reloads that are queued or running.
func (a *Agent) tasks() []*task {
	tasks := []*task{&a.loading, &a.pacing.task}
	for _, t := range a.targets {
		tasks = append(tasks, &t.task)
	}
	for _, r := range a.reloads {
		if !r.isActive() {
			tasks = append(tasks, &r.task)
		}
	}
	return tasks
}

func (a *Agent) hasDueTask() bool {
	return len(a.locks.conflicts) > 0 || len(a.drafts) > 0 || a.pacing.isBusy() ||
		slices.ContainsFunc(a.tasks(), func(t *task) bool { return t.isDue })
}

// isSettled tells whether the agent has finished all work for the metadata that it has read.
func (a *Agent) isSettled() bool {
	return !a.hasDueTask() && !slices.ContainsFunc(a.reloads, (*reload).isActive)
}

// maybeRetryAtOnce makes each failed task due for one more try, and again whenever another task has succeeded since. So a
// check that depends on an earlier reload passes in the end, however long the chain of such dependencies is.
func (a *Agent) maybeRetryAtOnce() (hasRetry bool) {
	for _, t := range a.tasks() {
		if t.needsRetry() && !t.isDue && (t.getsQuickRetry() || t.progress < a.progress) {
			t.isDue, t.hasQuickRetry, hasRetry = true, false, true
		}
	}
	return hasRetry
}

// retry makes the tasks due that need a retry. The caller has already waited for the backoff.
func (a *Agent) retry() {
	for _, t := range a.tasks() {
		t.isDue = t.isDue || t.needsRetry()
	}
}
