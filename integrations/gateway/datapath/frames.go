// Package datapath connects each tap to its own listeners, through a veth pair called a wire. It also has the guard: nftables
// rules that keep the metadata addresses off the bridges. gateway/DESIGN.md has a diagram.
package datapath

import (
	"net"
	"net/netip"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/nft"
)

var (
	metadataIPv4 = netip.MustParseAddr("169.254.169.254").AsSlice()
	metadataIPv6 = netip.MustParseAddr("fe80::a9fe:a9fe").AsSlice()
	// metad does not serve EC2's IPv6 address. The guard must still block it, because cloud-init trusts any response from it.
	ec2IPv6 = netip.MustParseAddr("fd00:ec2::254").AsSlice()
	// All wires on all hypervisors use this MAC address, so a guest's ARP cache stays valid after a migration or a restart.
	metadataMAC = net.HardwareAddr{0x02, 0x00, 0xa9, 0xfe, 0xa9, 0xfe}
)

// EtherTypes.
var (
	typeIPv4   = []byte{0x08, 0x00}
	typeARP    = []byte{0x08, 0x06}
	typeIPv6   = []byte{0x86, 0xdd}
	type8021Q  = []byte{0x81, 0x00}
	type8021AD = []byte{0x88, 0xa8}
)

// The header fields that the rules match, each by its offset and length in bytes.
var (
	// In a frame with a VLAN tag, this is the type of the tag.
	etherType = nft.Ethernet(12, 2)
	outerVLAN = nft.Ethernet(14, 2).Masked(0x0f, 0xff)
	innerVLAN = nft.Ethernet(18, 2).Masked(0x0f, 0xff)

	ipv4Source      = nft.Network(12, 4)
	ipv4Destination = nft.Network(16, 4)
	arpSender       = nft.Network(14, 4)
	arpTarget       = nft.Network(24, 4)
	ipv6Source      = nft.Network(8, 16)
	ipv6Destination = nft.Network(24, 16)
	ipv6NextHeader  = nft.Network(6, 1)
	neighbourTarget = nft.Transport(8, 16)

	isSolicitation  = nft.All(ipv6NextHeader.Is(unix.IPPROTO_ICMPV6), nft.Transport(0, 1).Is(135))
	isAdvertisement = nft.All(ipv6NextHeader.Is(unix.IPPROTO_ICMPV6), nft.Transport(0, 1).Is(136))

	// Neither matches a packet with options or a fragment, so a guest can't fill the kernel's reassembly queues.
	isHTTPOverIPv4 = nft.All(nft.Network(0, 1).Is(0x45), nft.Network(6, 2).Masked(0x3f, 0xff).Is(0, 0),
		nft.Network(9, 1).Is(unix.IPPROTO_TCP), nft.Transport(2, 2).Is(0, httpPort))
	isHTTPOverIPv6 = nft.All(ipv6NextHeader.Is(unix.IPPROTO_TCP), nft.Transport(2, 2).Is(0, httpPort))
)

const (
	httpPort = 80
	// Each table counts its drops under this name.
	droppedCounter = "dropped"
)

var countAndDrop = nft.All(nft.Count(droppedCounter), nft.Drop)
