package gateway

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"metad/integrations/gateway/discovery"
)

// Move lets a held tap join the network that its bridge or VLAN has now. The operator must specify that network, so that a
// concurrent change cannot move the tap to a different one.
func Move(ctx context.Context, runFolder, tap, network string) error {
	status, err := askService(ctx, runFolder, http.MethodPost, "/move?"+url.Values{"tap": {tap}, "network": {network}}.Encode(), nil)
	if err != nil {
		return err
	}
	for _, port := range status.Ports {
		switch current := cmp.Or(port.NewNetwork, port.Network); {
		case port.Tap != tap:
		case current != network:
			return fmt.Errorf("%s was not moved, because its bridge or VLAN belongs to %s", tap, cmp.Or(current, "no network"))
		case port.State != discovery.Served:
			return fmt.Errorf("%s is not served: %s", tap, port.Reason)
		default:
			return nil
		}
	}
	return fmt.Errorf("the gateway has no tap %q; `metad-gateway status` lists its taps", tap)
}

func (g *gateway) handleMove(w http.ResponseWriter, r *http.Request) {
	tap, network := r.FormValue("tap"), r.FormValue("network")
	g.call(r.Context(), func() {
		g.syncNow()
		for _, nic := range g.ports.nics {
			if nic.Tap == tap && nic.NewNetwork == network && network != "" {
				g.Log.Info("the operator moves a held tap", "tap", tap, "vm", nic.VM, "from", nic.PinnedNetwork, "to", network)
				g.follower.Forget(nic.Index)
				g.discovery.Repin(nic.Index, network)
			}
		}
	})
	g.handleStatus(w, r, true)
}
