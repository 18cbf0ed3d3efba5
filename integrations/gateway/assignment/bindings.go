package assignment

import (
	"fmt"

	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/topology"
)

// This file keeps a VM of one tenant out of the network of the next tenant on its segment, even if the tap has not
// been served yet. The pins of the package discovery cover a tap that changes its segment.

// binding is the history of one tap on one segment. It lasts as long as the device, so a tap that leaves its bridge for a
// moment is not treated as new.
type binding struct {
	Index int `json:"index"`
	// The tap appeared after this revision was made, so a handover up to it does not concern the tap.
	Cluster  string `json:"cluster"`
	Revision uint64 `json:"revision"`
	// The first network that the segment has had since then, or "".
	Network string `json:"network"`
	// A held tap stays unserved, even if Network gets the segment back. The gateway may have been behind when the tap appeared,
	// and then Network is not the VM's.
	IsHeld bool `json:"held"`
}

// bindings has the keys "INDEX SEGMENT".
type bindings map[string]binding

// place returns the new bindings, and the places of the taps on managed bridges, by index.
func (before bindings) place(devices *topology.Topology, t *table) (bindings, map[int]discovery.Place) {
	next, places := bindings{}, map[int]discovery.Place{}
	for key, b := range before {
		if _, exists := devices.ByIndex(b.Index); exists {
			next[key] = b
		}
	}
	for _, link := range devices.Links {
		if !link.IsTapOrVeth() {
			continue
		}
		if segment := devices.SegmentOf(link); segment.IsOn(t.file.ManagedBridges) {
			key := fmt.Sprint(link.Index, " ", segment)
			b, isKnown := before[key]
			if !isKnown {
				b = binding{Index: link.Index, Cluster: t.Cluster, Revision: t.Revision}
			}
			places[link.Index] = b.follow(segment, t)
			next[key] = b
		}
	}
	return next, places
}

// follow brings the binding up to date with the table, and returns the tap's place.
func (b *binding) follow(segment topology.Segment, t *table) discovery.Place {
	if b.Cluster != t.Cluster {
		// After a restore, an admin repeats the lost handovers. Those must not hold the taps that are in the right network.
		if b.Cluster, b.Revision = t.Cluster, 0; b.Network != "" {
			b.Revision = t.Revision
		}
	}
	if own := segment.Network(t.file.Networks); own != "" {
		// The file has overruled all handovers so far, so they must not hold the tap once its network is assigned instead.
		b.Network, b.Revision, b.IsHeld = own, t.Revision, false
		return discovery.Place{}
	}
	entries := t.at(segment)
	if entries == nil {
		return discovery.Place{FirstNetwork: b.Network, Since: b.Revision}
	}
	first := entries[0]
	var handover uint64
	for _, entry := range entries {
		if handover = max(handover, entry.Handover); entry.Name != first.Name {
			return discovery.Place{Problem: fmt.Sprintf("the cluster assigns both %s and %s, which are the same bridge and VLAN on this hypervisor; remove one of the two from the assignment", describe(first), describe(entry))}
		}
	}
	if b.IsHeld = b.IsHeld || handover > b.Revision || b.Network != "" && b.Network != first.Name; b.IsHeld {
		problem := fmt.Sprintf("%s was reassigned to the network %s while this tap was plugged into it", segment, first.Name)
		return discovery.Place{Problem: problem, FirstNetwork: b.Network, NewNetwork: first.Name}
	}
	b.Network = first.Name
	return discovery.Place{Network: first.Name, Segment: first.Segment()}
}
