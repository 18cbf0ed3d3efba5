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

// leave waits for the running commands, installs the checked files, and leaves the queued reloads to the next run.
func (a *Agent) leave(ctx context.Context) {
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

// mayRestart guesses whether a reload restarts the agent. A stop during its last attempt counts as a sign.
func (a *Agent) mayRestart(line string, replaced []*target) bool {
	writesResource := func(t *target) bool { return a.folder.IsWrittenBy(t.Resource) }
	return strings.Contains(line, "metad-agent") || slices.ContainsFunc(replaced, writesResource) || a.stops.Count(replaced[0].Dest) > 0
}

// stopWait returns how long a stop waits for a reload. One that restarts the agent may itself be waiting for the stop.
func (a *Agent) stopWait(mayRestart bool) time.Duration {
	switch {
	case !mayRestart:
		return a.settings.CommandTimeout
	case os.Getpid() == 1:
		// The command can't go on alone, so it gets half of the time after which Docker kills a container.
		return 5 * time.Second
	default:
		return a.timing.restartWait
	}
}

// runCountingStop notes a stop as soon as it begins, because the agent may be killed while it waits for the command.
func (a *Agent) runCountingStop(ctx context.Context, run command.Command, dest string) error {
	count := sync.OnceFunc(func() { a.stops.Add(dest) })
	forget := context.AfterFunc(ctx, count)
	err := run.Run(ctx)
	if forget(); ctx.Err() != nil {
		count()
	}
	return err
}

// maybePutOff handles a command that restarts the agent and then fails. It gets its second try at the next start. After
// that, each start claims the failure and pauses first, as if the agent had been running all the time.
func (a *Agent) maybePutOff(r *reload, dest string) bool {
	stops, isFirstTurn := a.stops.Count(dest), !r.hasHadTurn
	r.hasHadTurn = true
	if stops < 2 || !isFirstTurn || a.settings.Once {
		return false
	}
	r.release()
	r.hasSecondTry, a.retries = false, max(a.retries, stops-2)
	a.finish(&r.task, &failure{client.Reload, fmt.Errorf("%d attempts in a row have failed after a stop of the agent", stops)})
	a.logFailure(&r.task, "dest", dest)
	return true
}
