// Package topology reads the machine's network devices, and tells which bridge port is in which network.
package topology

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"

	"metad/integrations/gateway/config"
)

// Link is a network device. A later device can get its name, but not its index.
type Link struct {
	Index int
	Name  string
	// Kind is the driver: bridge, tuntap, veth, openvswitch …
	Kind  string
	MAC   string
	Up    bool
	Group int
	// Master is the index of the device's bridge, or 0.
	Master int
	// DefaultVLAN is the VLAN of a bridge's untagged ports. VLANAware says whether the bridge filters by VLAN.
	DefaultVLAN int
	VLANAware   bool
	// VLANs are the VLANs that a port of a VLAN-aware bridge may carry. PVID is the VLAN of its untagged frames, or 0.
	VLANs []VLANRange
	PVID  int
	// Untagged are the VLANs whose frames leave the port without a tag.
	Untagged []VLANRange
}

// GuardedGroup is the device group of taps that the guard protects wherever they are. The nftables rules match the group
// directly, so this needs no running process, and ends when the device is deleted. In ASCII, the number spells "mdg2".
const GuardedGroup = 0x6d646732

// IsTapOrVeth is false for the devices that never lead to just one guest, such as a bridge or the machine's own NIC.
func (l Link) IsTapOrVeth() bool {
	return l.Kind == "tuntap" || l.Kind == "veth"
}

// VLANRange includes both ends.
type VLANRange struct{ First, Last int }

// Topology is all devices at one moment.
type Topology struct {
	// Links is sorted by index.
	Links  []Link
	byName map[string]int
}

// New takes ownership of the slice.
func New(links []Link) *Topology {
	slices.SortFunc(links, func(a, b Link) int { return cmp.Compare(a.Index, b.Index) })
	t := &Topology{Links: links, byName: make(map[string]int, len(links))}
	for _, link := range links {
		t.byName[link.Name] = link.Index
	}
	return t
}

func (t *Topology) ByName(name string) (Link, bool) {
	return t.ByIndex(t.byName[name])
}

func (t *Topology) ByIndex(index int) (Link, bool) {
	at, found := t.position(index)
	if !found {
		return Link{}, false
	}
	return t.Links[at], true
}

func (t *Topology) position(index int) (at int, found bool) {
	return sort.Find(len(t.Links), func(i int) int { return index - t.Links[i].Index })
}

var firewallBridge = regexp.MustCompile(`^fwbr(\d+)i(\d+)$`)

// IsFirewallBridge recognises the bridge that pve-firewall puts between a VM and the real one.
func IsFirewallBridge(name string) bool {
	return firewallBridge.MatchString(name)
}

// Segment is the layer 2 segment that a device's untagged frames enter: a bridge, and perhaps a VLAN.
type Segment struct {
	// Bridge is the zero Link if the device is on none.
	Bridge Link
	// VLAN is 0 unless the bridge is VLAN-aware. There, 0 means that it drops untagged frames.
	VLAN int
}

// outerPort returns the port and the bridge by which a device joins its network. That is usually the device itself. If
// pve-firewall has put a bridge in between, it is the port that connects that bridge to the real one.
func (t *Topology) outerPort(link Link) (port, bridge Link) {
	bridge, _ = t.ByIndex(link.Master)
	if ids := firewallBridge.FindStringSubmatch(bridge.Name); ids != nil {
		// Towards Open vSwitch, Proxmox uses an internal port in place of a veth.
		if port, exists := t.ByName("fwln" + ids[1] + "o" + ids[2]); exists {
			return port, Link{Name: "Open vSwitch", Kind: "openvswitch"}
		}
		link, _ = t.ByName("fwpr" + ids[1] + "p" + ids[2])
		bridge, _ = t.ByIndex(link.Master)
	}
	return link, bridge
}

// SegmentOf returns the bridge and VLAN of a device. It skips the extra bridge of pve-firewall.
func (t *Topology) SegmentOf(link Link) Segment {
	link, bridge := t.outerPort(link)
	if !bridge.VLANAware {
		return Segment{Bridge: bridge}
	}
	return Segment{bridge, link.PVID}
}

// Is says whether this segment is a bridge and VLAN tag as users name them. The tag 0 means none.
func (p Segment) Is(bridge string, tag int) bool {
	switch {
	case p.Bridge.Kind != "bridge":
		return false
	case p.Bridge.VLANAware:
		return p.Bridge.Name == bridge && p.VLAN != 0 && p.VLAN == cmp.Or(tag, p.Bridge.DefaultVLAN)
	case tag != 0:
		// Unless a bridge is VLAN-aware, Proxmox creates another for each tag.
		return p.Bridge.Name == fmt.Sprintf("%sv%d", bridge, tag)
	}
	return p.Bridge.Name == bridge
}

// Network returns the name of the network at this segment, or "".
func (p Segment) Network(networks []config.Network) string {
	for _, network := range networks {
		if p.Is(network.Bridge, network.VLAN) {
			return network.Name
		}
	}
	return ""
}

var bridgeForTag = regexp.MustCompile(`^(.+)v([1-9]\d{0,3})$`)

// Specs returns each bridge and tag that the segment Is, in the form of config.Network.BridgeSpec.
func (p Segment) Specs() []string {
	name := p.Bridge.Name
	switch {
	case p.Bridge.Kind != "bridge" || p.Bridge.VLANAware && p.VLAN == 0:
		return nil
	case p.Bridge.VLANAware:
		return slices.Compact([]string{p.String(), fmt.Sprintf("%s:%d", name, p.VLAN)})
	}
	return slices.Compact([]string{name, bridgeForTag.ReplaceAllString(name, "$1:$2")})
}

// IsOn tells whether the segment belongs to one of these bridges, whatever its VLAN.
func (p Segment) IsOn(bridges config.Patterns) bool {
	name := p.Bridge.Name
	return p.Bridge.Kind == "bridge" && (bridges.Match(name) || bridges.Match(bridgeForTag.ReplaceAllString(name, "$1")))
}

// SegmentFor returns the segment of a network. Its bridge need not exist yet.
func (t *Topology) SegmentFor(network config.Network) Segment {
	if bridge, _ := t.ByName(network.Bridge); bridge.VLANAware {
		return Segment{bridge, cmp.Or(network.VLAN, bridge.DefaultVLAN)}
	}
	return Segment{Bridge: Link{Kind: "bridge", Name: strings.Replace(network.BridgeSpec(), ":", "v", 1)}}
}

func (p Segment) String() string {
	if p.VLAN == p.Bridge.DefaultVLAN {
		return p.Bridge.Name
	}
	return config.Network{Bridge: p.Bridge.Name, VLAN: p.VLAN}.BridgeSpec()
}

// Exempt lists the bridge ports on which the guard, the gateway's nftables filter, lets metadata traffic pass. It has their
// indexes in ascending order.
type Exempt struct {
	// Ports carry none of the gateway's networks.
	Ports []int
	// Trunks carry the gateway's networks only with a VLAN tag. Only their untagged frames are exempt. For example, a
	// Proxmox NIC without the option `tag` is in the default VLAN, but its guest may send tagged frames to any other.
	Trunks []int
}

// Exempt returns the ports that the guard exempts. All ports of a pve-firewall bridge are treated like its outer port,
// because firewall rules can rewrite a frame on that bridge. No port of a managed bridge is exempt, so the guard does not depend
// on the cluster's assignment.
func (t *Topology) Exempt(networks []config.Network, managed config.Patterns) (exempt Exempt) {
	for _, link := range t.Links {
		if master, _ := t.ByIndex(link.Master); master.Kind != "bridge" {
			continue
		}
		port, bridge := t.outerPort(link)
		hasNetworkIn := func(vlans []VLANRange) bool {
			return slices.ContainsFunc(networks, func(network config.Network) bool {
				vlan := cmp.Or(network.VLAN, bridge.DefaultVLAN)
				return bridge.VLANAware && bridge.Name == network.Bridge &&
					slices.ContainsFunc(vlans, func(r VLANRange) bool { return r.First <= vlan && vlan <= r.Last })
			})
		}
		switch segment := t.SegmentOf(link); {
		case segment.IsOn(managed) || segment.Network(networks) != "" || hasNetworkIn(port.Untagged):
		case hasNetworkIn(port.VLANs):
			exempt.Trunks = append(exempt.Trunks, link.Index)
		default:
			exempt.Ports = append(exempt.Ports, link.Index)
		}
	}
	return exempt
}
