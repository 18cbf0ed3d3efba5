package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"metad/integrations/gateway/discovery"
)

// Move lets a held tap join the network that its bridge or VLAN has now. The operator must specify that network, so that a
// concurrent change cannot move the tap to a different one.
// A refused move changes nothing. The warning is set if the tap has moved, but its port is not open yet.
func Move(ctx context.Context, runFolder, tap, network string) (warning string, err error) {
	status, err := askService(ctx, runFolder, http.MethodPost, "/move?"+url.Values{"tap": {tap}, "network": {network}}.Encode(), nil)
	if err != nil {
		return "", err
	}
	if status.MoveError != "" {
		return "", errors.New(status.MoveError)
	}
	for _, port := range status.Ports {
		if port.Tap == tap && port.State != discovery.Served {
			return fmt.Sprintf("%s was moved to %s, but is not served yet: %s", tap, network, port.Reason), nil
		}
	}
	return "", nil
}

func (g *gateway) handleMove(w http.ResponseWriter, r *http.Request) {
	tap, network := r.FormValue("tap"), r.FormValue("network")
	var status Status
	isRunning := g.call(r.Context(), func() {
		err := g.move(tap, network)
		if status = g.status(); err != nil {
			status.MoveError = err.Error()
		}
	})
	if !isRunning {
		http.Error(w, "the gateway is stopping", http.StatusServiceUnavailable)
		return
	}
	json.NewEncoder(w).Encode(status)
}

func (g *gateway) move(tap, network string) error {
	g.syncNow()
	i := slices.IndexFunc(g.ports.nics, func(nic discovery.NIC) bool { return nic.Tap == tap })
	if i < 0 {
		return fmt.Errorf("the gateway has no tap %q; `metad-gateway status` lists its taps", tap)
	}
	nic := g.ports.nics[i]
	switch current := cmp.Or(nic.NewNetwork, nic.Network); {
	case current != network:
		return fmt.Errorf("%s was not moved, because its bridge or VLAN belongs to %s", tap, cmp.Or(current, "no network"))
	case nic.State == discovery.Served:
		return nil
	case nic.NewNetwork == "":
		return fmt.Errorf("%s is not served: %s", tap, nic.Reason)
	}
	if err := g.discovery.CheckMove(g.topology, time.Now(), nic.Index, network); err != nil {
		return fmt.Errorf("%s was not moved, because it would not be served: %w", tap, err)
	}
	g.Log.Info("moving a tap to its new network at the operator's request", "tap", tap, "vm", nic.VM, "from", nic.PinnedNetwork, "to", network)
	g.follower.Forget(nic.Index)
	g.discovery.Repin(nic.Index, network)
	g.syncNow()
	return nil
}
