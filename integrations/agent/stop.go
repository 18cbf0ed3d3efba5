package agent

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/client"
)

// This file handles the agent's shutdown. The hard case is a reload command that restarts the agent itself: the agent must
// neither wait for it for long, nor repeat it for ever.

// shutDown waits for the running commands, installs the checked files, and leaves the queued reloads to the next agent process.
func (a *Agent) shutDown(ctx context.Context) {
	for _, d := range a.drafts {
		for d.isRunning {
			(<-a.checked).isRunning = false
		}
		a.updateFiles(ctx)
	}
	for slices.ContainsFunc(a.reloads, (*reload).isRunning) {
		a.endReload(<-a.ended)
	}
	for _, r := range a.reloads {
		r.isDue = r.isDue || r.isQueued()
		r.release()
	}
}

// mayRestart guesses whether a reload restarts the agent. It probably does in three cases: the command mentions
// metad-agent; a replaced file is one of the agent's own resource files; or the agent was stopped during the last attempt.
func (a *Agent) mayRestart(line string, replaced []*target) bool {
	writesResource := func(t *target) bool { return a.folder.IsWrittenBy(t.Resource) }
	return strings.Contains(line, "metad-agent") || slices.ContainsFunc(replaced, writesResource) || a.stops.Count(replaced[0].Dest) > 0
}

// stopWait returns how long a stop waits for a reload. One that restarts the agent may itself be waiting for the stop.
func (a *Agent) stopWait(mayRestart bool) time.Duration {
	switch {
	case !mayRestart:
		return a.settings.CommandWait()
	case os.Getpid() == 1:
		// The command can't outlive process 1. Give it half of the 10 seconds after which Docker kills a container.
		return 5 * time.Second
	default:
		return a.timing.restartWait
	}
}

// runAndCountStops runs a reload, and records it if the agent is stopped meanwhile. It records that at once, because the agent
// may be killed while it waits for the command.
func (a *Agent) runAndCountStops(ctx context.Context, run command.Command, dest string) error {
	count := sync.OnceFunc(func() { a.stops.Add(dest) })
	forget := context.AfterFunc(ctx, count)
	err := run.Run(ctx)
	if forget(); ctx.Err() != nil {
		count()
	}
	return err
}

// maybePostpone slows down a reload that restarts the agent and then fails, which would otherwise loop. The first restart may
// repeat the reload at once. After that, each start claims the failure, and waits for the usual backoff before it tries again.
// The result tells whether the reload was postponed.
func (a *Agent) maybePostpone(r *reload, dest string) bool {
	stops, isFirstAttempt := a.stops.Count(dest), !r.wasAttempted
	r.wasAttempted = true
	if stops < 2 || !isFirstAttempt || a.settings.Once {
		return false
	}
	r.release()
	r.hasQuickRetry, a.retries = false, max(a.retries, stops-2)
	a.finish(&r.task, &failure{client.Reload, fmt.Errorf("reload_cmd is postponed and will be retried after a delay: in %d attempts in a row, the agent was told to stop while the command was running, and the command did not succeed; check whether it restarts the agent", stops)})
	a.logFailure(&r.task, "dest", dest)
	return true
}
