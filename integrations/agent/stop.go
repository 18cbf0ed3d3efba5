package agent

import (
	"fmt"
	"slices"

	"metad/integrations/client"
)

// leaveReloads waits for the running reloads, and leaves the queued ones to the next run.
func (a *Agent) leaveReloads() {
	for slices.ContainsFunc(a.reloads, (*reload).isRunning) {
		a.endReload(<-a.ended)
	}
	for _, r := range a.reloads {
		r.isDue = r.isDue || r.isQueued()
		r.release()
	}
}

// hasCausedStop decides about a command that was stopped together with the agent, as by a service manager that signals all
// processes of a service. An innocent one must stay due, but one that restarts the agent would then do so for ever.
func (a *Agent) hasCausedStop(ended endedReload) bool {
	return ended.mayRestart || a.stops.Count(ended.dests[0]) > 0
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
