package topology

import (
	"encoding/binary"
	"reflect"
	"slices"
	"testing"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"metad/integrations/gateway/config"
)

var networks = []config.Network{
	{Name: "lan", Bridge: "vmbr0"}, {Name: "red", Bridge: "vmbr0", VLAN: 20},
	{Name: "office", Bridge: "aware"}, {Name: "blue", Bridge: "aware", VLAN: 20}, {Name: "attached"},
}

func TestPortsAreInTheNetworkOfTheirBridgeAndVLAN(t *testing.T) {
	bridges := []Link{
		{Index: 1, Name: "vmbr0", Kind: "bridge"}, {Index: 2, Name: "vmbr0v20", Kind: "bridge"},
		{Index: 3, Name: "vmbr0v30", Kind: "bridge"}, {Index: 4, Name: "aware", Kind: "bridge", VLANAware: true, DefaultVLAN: 1},
		{Index: 5, Name: "fwbr113i0", Kind: "bridge"}, {Index: 6, Name: "fwbr114i0", Kind: "bridge"},
		{Index: 7, Name: "fwpr113p0", Master: 4, PVID: 20, VLANs: []VLANRange{{20, 20}}}, {Index: 8, Name: "bond0", Kind: "bond"},
	}
	for name, c := range map[string]struct {
		port    Link
		network string
		exempt  string
	}{
		"a plain bridge":                      {Link{Master: 1}, "lan", ""},
		"Proxmox's bridge for a tag":          {Link{Master: 2}, "red", ""},
		"its bridge for another tag":          {Link{Master: 3}, "", "port"},
		"an untagged NIC that may send tags":  {Link{Master: 4, PVID: 1, VLANs: []VLANRange{{1, 1}, {2, 4094}}}, "office", ""},
		"a tag":                               {Link{Master: 4, PVID: 20, VLANs: []VLANRange{{20, 20}}}, "blue", ""},
		"another tag":                         {Link{Master: 4, PVID: 30, VLANs: []VLANRange{{30, 30}}}, "", "port"},
		"another tag, and a trunk with ours":  {Link{Master: 4, PVID: 30, VLANs: []VLANRange{{10, 25}, {30, 30}}}, "", "trunk"},
		"ours leaves it without a tag":        {Link{Master: 4, PVID: 30, VLANs: []VLANRange{{20, 30}}, Untagged: []VLANRange{{20, 30}}}, "", ""},
		"only tagged frames":                  {Link{Master: 4, VLANs: []VLANRange{{1, 20}}}, "", "trunk"},
		"behind pve-firewall":                 {Link{Master: 5}, "blue", ""},
		"behind pve-firewall, not yet joined": {Link{Master: 6}, "", "port"},
		"a bond":                              {Link{Master: 8}, "", ""},
		"no bridge":                           {Link{}, "", ""},
	} {
		c.port.Index = 99
		machine := New(append([]Link{c.port}, bridges...))
		if got := machine.SegmentOf(c.port).Network(networks); got != c.network {
			t.Errorf("%s: the network is %q, want %q", name, got, c.network)
		}
		segment := machine.SegmentOf(c.port)
		for _, n := range append([]config.Network{{Bridge: "aware", VLAN: 1}, {Bridge: "vmbr0", VLAN: 1}, {Bridge: "vmbr0v20"}}, networks...) {
			if slices.Contains(segment.Specs(), n.BridgeSpec()) != segment.Is(n.Bridge, n.VLAN) {
				t.Errorf("%s: Is and the specs %q disagree on %s", name, segment.Specs(), n.BridgeSpec())
			}
		}
		if got := machine.Exempt(nil, config.Patterns{"vmbr0", "aw*"}); segment.Bridge.Index != 0 && (got.Ports != nil || got.Trunks != nil) {
			t.Errorf("%s: managed bridges have the foreign ports %v", name, got)
		}
		want := map[string]Exempt{"port": {Ports: []int{99}}, "trunk": {Trunks: []int{99}}}[c.exempt]
		if got := machine.Exempt(networks, config.Patterns{"vmbr", "tn-*"}); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the foreign ports are %v", name, got)
		}
	}
}

func TestVLANsAreReadAsRanges(t *testing.T) {
	spec := nl.NewRtAttr(unix.IFLA_AF_SPEC|unix.NLA_F_NESTED, nil)
	for _, info := range [][2]uint16{
		{nl.BRIDGE_VLAN_INFO_RANGE_BEGIN, 2}, {nl.BRIDGE_VLAN_INFO_RANGE_END, 19},
		{nl.BRIDGE_VLAN_INFO_PVID | nl.BRIDGE_VLAN_INFO_UNTAGGED, 20}, {0, 4094},
	} {
		value, _ := binary.Append(nil, binary.NativeEndian, info)
		spec.AddRtAttr(nl.IFLA_BRIDGE_VLAN_INFO, value)
	}
	var link Link
	link.addVLANs(append(nl.NewRtAttr(unix.IFLA_IFNAME, []byte("tap0\x00")).Serialize(), spec.Serialize()...))
	if want := (Link{PVID: 20, VLANs: []VLANRange{{2, 19}, {20, 20}, {4094, 4094}}, Untagged: []VLANRange{{20, 20}}}); !reflect.DeepEqual(link, want) {
		t.Fatalf("got %+v", link)
	}
}
