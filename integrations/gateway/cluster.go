package gateway

import (
	"cmp"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
)

// This file connects the gateway to the relay, which forwards the guests' requests to the cluster.

// NewRelay creates a relay from the gateway's file. It fails if the node URLs, the CA or the key are invalid.
func NewRelay(c *config.Config, log *slog.Logger) (*relay.Relay, error) {
	return relay.New(relay.Config{Nodes: c.Nodes, Prefer: c.Prefer, HasFixedNodes: c.FixedNodes, MemoryFile: stateFile("members.json"),
		CA: []byte(c.CA), Key: []byte(c.Key), Log: log})
}

func stateFile(name string) string {
	// systemd sets STATE_DIRECTORY.
	return filepath.Join(cmp.Or(os.Getenv("STATE_DIRECTORY"), "/var/lib/metad-gateway"), name)
}

// report gives the relay the current VMs and warnings, which it sends to the nodes.
func (g *gateway) report() {
	if g.topology == nil {
		return
	}
	// Skip networks without a bridge. They have only attached taps, which is no reason for an alert.
	bridged := slices.DeleteFunc(slices.Clone(g.config.Networks), func(n config.Network) bool { return n.Bridge == "" })
	condition := relay.Condition{Release: g.Version, HasGuard: g.guard.State().Installed, Warnings: g.warnings(bridged), Assignment: g.applied}
	facts := factsOf(g.ports.nics)
	for _, nic := range g.ports.nics {
		if nic.State == discovery.Served {
			vm := relay.VM{NIC: relayNIC(nic), HasSMBIOS: nic.IsKnown, Product: nic.Product, AssetTag: nic.AssetTag, NoCloud: nic.NoCloud}
			vm.Key, vm.Proof, vm.Tags = nic.VMKey, nic.Proof, strings.Join(nic.SplitTags(), ",")
			vm.Drive, vm.Home, vm.OtherMACs = string(nic.Drive), nic.Home, strings.Join(facts[nic.VMKey].OtherMACs, ",")
			vm.Mark = nic.Mark
			condition.VMs = append(condition.VMs, vm)
		} else {
			unserved := relay.Unserved{NIC: relayNIC(nic), Tap: nic.Tap, State: string(nic.State), Reason: nic.Reason}
			link, _ := g.topology.ByIndex(nic.Index)
			unserved.Segment, unserved.PinnedNetwork, unserved.NewNetwork = g.topology.SegmentOf(link).String(), nic.PinnedNetwork, nic.NewNetwork
			unserved.Since = g.discovery.Places[nic.Index].Since
			condition.Unserved = append(condition.Unserved, unserved)
		}
	}
	condition.Stopped, condition.IsStoppedPartial = g.stopped.besides(condition.VMs)
	g.relay.SetCondition(condition)
}
