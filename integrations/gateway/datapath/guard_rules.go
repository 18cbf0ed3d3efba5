package datapath

import (
	"math"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/nft"
	"metad/integrations/gateway/topology"
)

// This file has the guard's nftables rules. They drop frames to or from a metadata address, so that no guest can pose as the
// metadata service. Exempt ports are left alone; see topology.Exempt.

type chain struct {
	name  string
	hook  *nft.Hook
	rules []nft.Rule
}

var (
	fromGroup = nft.All(nft.InputGroup.Is(nft.Index(topology.GuardedGroup)...), countAndDrop)
	toGroup   = nft.All(nft.OutputGroup.Is(nft.Index(topology.GuardedGroup)...), countAndDrop)
	untagged  = nft.All(etherType.IsNot(type8021Q...), etherType.IsNot(type8021AD...))
	// This hook runs first, so no other chain can rewrite the destination before it. On a bridge, br_netfilter would apply
	// DNAT.
	firstHook = &nft.Hook{Number: unix.NF_INET_PRE_ROUTING, Priority: math.MinInt32}
)

// matching returns one rule for each condition: if a frame has the EtherType `kind` and meets the condition, do `then`.
func matching(kind []byte, then nft.Rule, conditions ...nft.Rule) (rules []nft.Rule) {
	for _, condition := range conditions {
		rules = append(rules, nft.All(nft.Protocol.Is(kind...), condition, then))
	}
	return rules
}

func withMetadataAddress(ipv4, ipv6 nft.Field, then nft.Rule) []nft.Rule {
	return append(matching(typeIPv4, then, ipv4.Is(metadataIPv4...)), matching(typeIPv6, then, ipv6.Is(metadataIPv6...), ipv6.Is(ec2IPv6...))...)
}

// routerChains protects the taps that are routed instead of bridged.
func routerChains() []chain {
	return []chain{
		{"prerouting", firstHook, withMetadataAddress(ipv4Destination, ipv6Destination, fromGroup)},
		{"postrouting", &nft.Hook{Number: unix.NF_INET_POST_ROUTING, Priority: math.MaxInt32}, withMetadataAddress(ipv4Source, ipv6Source, toGroup)},
	}
}

// bridgeChains protects the taps on bridges. The base chains pick out metadata traffic, and the chains "request" and "metadata"
// decide whether to drop it.
func bridgeChains() []chain {
	fromExempt, toMetadataChain := nft.All(nft.InputDevice.In(exemptSet), nft.Accept), nft.Goto("metadata")
	other := matching(typeARP, toMetadataChain, arpSender.Is(metadataIPv4...), arpTarget.Is(metadataIPv4...))
	// A guest strips any number of VLAN tags with the id 0, but our rules see past only one tag. So treat every frame with two
	// such tags as metadata traffic. Normal traffic never has them.
	for _, tag := range [][]byte{type8021Q, type8021AD} {
		other = append(other, matching(tag, toMetadataChain, outerVLAN.Is(0, 0), innerVLAN.Is(0, 0))...)
	}
	for _, address := range [][]byte{metadataIPv6, ec2IPv6} {
		other = append(other, matching(typeIPv6, toMetadataChain, ipv6Source.Is(address...), ipv6Destination.Is(address...),
			nft.All(isSolicitation, neighbourTarget.Is(address...)),
			nft.All(isAdvertisement, neighbourTarget.Is(address...)))...)
	}
	chains := []chain{
		// Don't drop a tagged frame here: it may be bound for an exempt port, and the output port is known only at a later
		// hook.
		{"request", nil, []nft.Rule{fromGroup, fromExempt, nft.All(nft.InputDevice.NotIn(trunkSet), untagged, countAndDrop)}},
		{"prerouting", firstHook, withMetadataAddress(ipv4Destination, ipv6Destination, nft.Goto("request"))},
		// A frame that enters or leaves by an exempt port is in none of our networks, even if the other port is a trunk.
		{"metadata", nil, []nft.Rule{fromGroup, toGroup, fromExempt,
			nft.All(nft.OutputDevice.In(exemptSet), nft.Accept),
			// At this hook, a forwarded frame has its outgoing VLAN tag. A frame for this machine still has its incoming tag.
			nft.All(nft.OutputDevice.In(trunkSet), untagged, nft.Accept),
			nft.All(nft.OutputDevice.Is(nft.Index(0)...), nft.InputDevice.In(trunkSet), untagged, nft.Accept),
			countAndDrop}},
		{"not_ipv4", nil, other},
	}
	// Input and output count too, because the hypervisor may be the guests' router.
	for name, hook := range map[string]uint32{"input": unix.NF_INET_LOCAL_IN, "forward": unix.NF_INET_FORWARD, "output": unix.NF_INET_LOCAL_OUT} {
		chains = append(chains, chain{name, &nft.Hook{Number: hook, Priority: -300}, append(
			matching(typeIPv4, toMetadataChain, ipv4Source.Is(metadataIPv4...), ipv4Destination.Is(metadataIPv4...)),
			nft.All(nft.Protocol.IsNot(typeIPv4...), nft.Goto("not_ipv4")))})
	}
	return chains
}
