package gateway

import (
	"cmp"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
)

// NewRelay checks the nodes, the CA and the key of a file.
func NewRelay(c *config.Config, log *slog.Logger) (*relay.Relay, error) {
	// systemd names the folder.
	memory := filepath.Join(cmp.Or(os.Getenv("STATE_DIRECTORY"), "/var/lib/metad-gateway"), "members.json")
	return relay.New(relay.Config{Nodes: c.Nodes, Prefer: c.Prefer, HasFixedNodes: c.FixedNodes, MemoryFile: memory,
		CA: []byte(c.CA), Key: []byte(c.Key), Log: log})
}

// report hands the gateway's condition to the relay, whose probes bring it to the nodes.
func (g *gateway) report() {
	if g.topology == nil {
		return
	}
	// A network with only attached taps is no reason for an alert.
	bridged := slices.DeleteFunc(slices.Clone(g.config.Networks), func(n config.Network) bool { return n.Bridge == "" })
	condition := relay.Condition{Release: g.Version, HasGuard: g.guard.State().Installed, Warnings: g.warnings(bridged)}
	for _, nic := range g.ports.nics {
		if nic.State == discovery.Served {
			vm := relay.VM{NIC: relayNIC(nic), HasSMBIOS: nic.IsKnown, Product: nic.Product, AssetTag: nic.AssetTag, NoCloud: nic.NoCloud}
			condition.VMs = append(condition.VMs, vm)
		} else {
			condition.Unserved = append(condition.Unserved, relay.Unserved{NIC: relayNIC(nic), Tap: nic.Tap, State: string(nic.State), Reason: nic.Reason})
		}
	}
	g.relay.SetCondition(condition)
}
