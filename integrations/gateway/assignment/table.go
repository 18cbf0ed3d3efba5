package assignment

import (
	"fmt"
	"slices"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

// table is an assignment, indexed by segment, and limited to the bridges that the gateway's file hands to the cluster.
type table struct {
	*relay.Assignment
	file   *config.Config
	bySpec map[string][]relay.AssignedNetwork
	// Why each other entry is left out.
	omitted []string
}

func newTable(a *relay.Assignment, file *config.Config) *table {
	t := &table{Assignment: a, file: file, bySpec: map[string][]relay.AssignedNetwork{}}
	for _, entry := range a.Networks {
		if err := entry.Check(); err != nil {
			t.omitted = append(t.omitted, err.Error())
		} else if !file.ManagedBridges.Match(entry.Bridge) {
			t.omitted = append(t.omitted, describe(entry)+" is ignored, because managed_bridges in the gateway's configuration file does not match this bridge")
		} else {
			t.bySpec[entry.BridgeSpec()] = append(t.bySpec[entry.BridgeSpec()], entry)
		}
	}
	return t
}

// at returns the entries for all spellings of a segment.
func (t *table) at(segment topology.Segment) (entries []relay.AssignedNetwork) {
	for _, spec := range segment.Specs() {
		entries = append(entries, t.bySpec[spec]...)
	}
	return entries
}

// refused needs the devices, because they decide whether two spellings mean one segment.
func (t *table) refused(devices *topology.Topology) []string {
	refused := slices.Clone(t.omitted)
	for _, own := range t.file.Networks {
		for _, entry := range t.at(devices.SegmentFor(own)) {
			if entry.Name != own.Name {
				refused = append(refused, fmt.Sprintf("%s is ignored, because the gateway's configuration file already has the network %s on this bridge or VLAN", describe(entry), own.Name))
			}
		}
	}
	return refused
}

func describe(entry relay.AssignedNetwork) string {
	return entry.Name + " on " + entry.BridgeSpec()
}
