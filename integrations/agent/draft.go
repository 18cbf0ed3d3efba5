package agent

import (
	"context"
	"os"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/client"
)

// draft is a staged copy. It outlasts Agent.updateFiles only because of a slow check.
type draft struct {
	file
	staged string
	// Agent.progress at the start of the check.
	progress int
	// While this is true, only the check's goroutine may use the fields below.
	isRunning bool
	failure   *failure
	took      time.Duration
}

// prepare stages and checks a file. It returns false if the check goes on in the background.
func (t *target) prepare(ctx context.Context, c *change) (isReady bool) {
	a, patience := t.agent, t.agent.timing.slowCheck
	if a.settings.DryRun || t.hasOutcomeFor(c) {
		return true
	}
	if outdated := a.drafts[t]; outdated != nil {
		// This check is slow, but does not hang. Without the wait, a file that keeps changing would never be replaced.
		patience += 2 * outdated.took
		t.discard()
	}
	// Without the marker, the next start still finds the copy, unless the resource has gone.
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
	case <-time.After(patience):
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
	return command.Command{Line: line, Limit: t.agent.settings.CommandTimeout}.Run(ctx)
}

// hasOutcomeFor takes a failure for any content, so that a check which always fails does not hold back its reload for ever.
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
