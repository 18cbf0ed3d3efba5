package agent

import (
	"errors"
	"fmt"
	"slices"

	"metad/integrations/client"
)

// If a machine loses its access to metadata, its files must stay unchanged. Otherwise the agent would render them from empty
// values. The nodes know a machine either as a registered host, or only by its address range.

var (
	errUnknown   = errors.New("the node has no metadata for this machine")
	errForbidden = errors.New("this machine is locked out: its access rules forbid every path in its mapping")
)

// recordRegistration stores that this machine is a registered host, so that the agent notices if that host is removed.
func (a *Agent) recordRegistration(access client.Access) {
	if access != client.AccessOwn || a.settings.DryRun {
		return
	}
	if err := a.registration.Save(); err != nil {
		a.log.Warn("cannot record that this machine is a registered host, so a restarted agent may not notice the host's removal; pass a writable -state-dir", "error", err)
	}
}

// accessError returns an error if the nodes say that this machine has lost its access. Its files must then stay as they are.
func (t *target) accessError() error {
	for _, s := range t.sources {
		switch registration := t.agent.registration; {
		case s.state.Access == client.AccessNone:
			return errUnknown
		case s.state.Access == client.AccessForbidden:
			return errForbidden
		case s.state.Access == client.AccessRange && registration.Exists():
			return fmt.Errorf("this machine is no longer a registered host; to use the metadata of its address range instead, remove %s and send SIGHUP to metad-agent", registration.File)
		}
	}
	return nil
}

// mayUseDefaults tells whether a missing file may be rendered from the template's defaults although the machine is
// unregistered. confd does that too. However, a target that reads below /self, the machine's own metadata, waits for that path.
func (t *target) mayUseDefaults(values snapshot) bool {
	lacksSelf := values.at(self) == nil && slices.ContainsFunc(t.Keys, func(key string) bool { return isWithin(key, self) })
	return t.Src != "" && !lacksSelf
}
