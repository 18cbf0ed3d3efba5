package agent

import (
	"context"
	"os"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/client"
)

// draft is the new content of a target, staged in a hidden file beside the destination, where check_cmd can validate it. It
// outlives a call of Agent.updateFiles only if that check is slow, or if it waits; see pacing.go.
type draft struct {
	file
	staged string
	// Agent.progress at the start of the check.
	progress int
	// Whether it has passed its check, and waits for changes to settle or for a slot.
	isWaiting bool
	// While this is true, only the check's goroutine may use the fields below.
	isRunning bool
	failure   *failure
	took      time.Duration
}

// prepare stages and checks a file. It returns false if the check goes on in the background.
func (t *target) prepare(ctx context.Context, c *change) (isReady bool) {
	a, timeout := t.agent, t.agent.timing.slowCheck
	if a.settings.DryRun || t.hasOutcomeFor(c) {
		return true
	}
	if outdated := a.drafts[t]; outdated != nil {
		// The content has changed during a slow check. Wait long enough for the new check to finish, or a file that keeps
		// changing would never be replaced.
		timeout += 2 * outdated.took
		t.discard()
	}
	// The error is harmless. Without the marker, the next start still removes the staged copy, unless its resource is gone.
	_ = a.staged.Add(t.Dest)
	staged, err := c.wanted.stage(t.Dest)
	d := &draft{file: c.wanted, staged: staged, progress: a.progress, failure: failedAt(client.Install, err)}
	if a.drafts[t] = d; err != nil || t.CheckCmd == "" {
		return true
	}
	ended := make(chan *draft)
	go func(began time.Time) {
		d.failure, d.took = failedAt(client.Check, t.check(ctx, staged)), time.Since(began)
		ended <- d
	}(time.Now())
	select {
	case <-ended:
	case <-time.After(timeout):
		d.isRunning = true
		go func() { a.checked <- <-ended }()
	}
	return !d.isRunning
}

func (t *target) check(ctx context.Context, staged string) error {
	line, err := t.CheckCommand(staged)
	if err != nil || line == "" {
		return err
	}
	return command.Command{Line: line, Limit: t.agent.settings.CommandWait()}.Run(ctx)
}

// hasOutcomeFor tells whether the target's draft makes a new check unnecessary: it has the wanted content, or it has failed. A
// failure counts even for other content. Otherwise a check that always fails could hold back its reload for ever, while the
// content keeps changing.
func (t *target) hasOutcomeFor(c *change) bool {
	d := t.agent.drafts[t]
	return d != nil && (d.failure != nil || d.equals(&c.wanted))
}

// waitsForCheck tells whether the check of this file, or of one with the same reload, runs in the background.
func (t *target) waitsForCheck() bool {
	for other, d := range t.agent.drafts {
		if d.isRunning && (other.RealDest == t.RealDest || t.reload != nil && other.reload == t.reload) {
			return true
		}
	}
	return false
}

func (t *target) discard() {
	os.Remove(t.agent.drafts[t].staged)
	_ = t.agent.staged.Remove(t.Dest)
	delete(t.agent.drafts, t)
}
