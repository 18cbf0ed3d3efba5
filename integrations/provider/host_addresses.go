package provider

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// A host is only in the networks that its configuration names. If the host has an address that `addresses` lacks, and
// `networks` lists its network, that address is a DHCP lease, and stays. Any other such address is drift.

const defaultNetwork = "default"

func normalizeAddresses(value any, _ object) (any, error) {
	addresses, err := asStrings(value)
	for i, written := range addresses {
		text, _, _ := strings.Cut(written, "@")
		if _, isMAC := canonicalMAC(text); isMAC {
			return nil, fmt.Errorf("%q is a MAC address; list it in macs", written)
		}
		address, err := netip.ParseAddr(text)
		if err != nil || address.Zone() != "" {
			return nil, fmt.Errorf("%q is not an address; expected one such as 10.0.0.5 or 10.0.0.5@red", written)
		}
		network := networkOf(written)
		if err := checkNetworkName(network); err != nil {
			return nil, err
		}
		addresses[i] = inNetwork(address.Unmap().String(), network)
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), err
}

// addressesOf returns the canonical addresses of a set; none if it is unknown.
func addressesOf(value any) []string {
	normalized, _ := normalizeAddresses(value, nil)
	addresses, _ := normalized.([]string)
	return addresses
}

func normalizeNetworks(value any, all object) (any, error) {
	for _, item := range asList(value) {
		if name, isText := item.(string); isText {
			if err := checkNetworkName(name); err != nil {
				return nil, err
			}
		}
	}
	return normalizeSet(value, all)
}

func inNetwork(name, network string) string {
	if network == defaultNetwork {
		return name
	}
	return name + "@" + network
}

func networkOf(address string) string {
	if _, network, ok := strings.Cut(address, "@"); ok {
		return network
	}
	return defaultNetwork
}

// mayBeLease tells whether the resource lets a DHCP server bind this address.
func mayBeLease(address string, host object) bool {
	return slices.Contains(asList(host["networks"]), any(networkOf(address)))
}

// readAddresses sets the attributes `addresses` and `networks`. Neither changes when a lease comes or goes.
func readAddresses(prior, stored, attributes object) {
	networks := distinct(stored["networks"])
	if prior["addresses"] != nil {
		listed, present := addressesOf(prior["addresses"]), addressesOf(stored["addresses"])
		addresses := []any{}
		for _, address := range present {
			isLease := mayBeLease(address, prior)
			if !isLease || slices.Contains(listed, address) {
				addresses = append(addresses, address)
			}
			// The node lists this network only because of the fixed address, so it does not belong in `networks`.
			if !isLease {
				networks = slices.DeleteFunc(networks, func(network any) bool { return network == networkOf(address) })
			}
		}
		attributes["addresses"] = addresses
	}
	attributes["networks"] = networks
}

// addressesAfter returns the addresses that the host has after the write: the configured ones, and its leases in `networks`.
func addressesAfter(c change) ([]string, error) {
	wanted := addressesOf(c.config["addresses"])
	if c.before == nil {
		return wanted, nil
	}
	result, shown := slices.Clone(wanted), addressesOf(c.before.attributes["addresses"])
	for _, address := range addressesOf(c.before.document["addresses"]) {
		isInSameNetwork := func(other string) bool { return networkOf(other) == networkOf(address) }
		switch {
		case slices.Contains(wanted, address) || (c.config["addresses"] != nil && slices.Contains(shown, address)):
		case mayBeLease(address, c.config):
			result = append(result, address)
		// The host stays in this network, so the user would not expect it to lose its lease.
		case slices.ContainsFunc(wanted, isInSameNetwork):
			return nil, fmt.Errorf("it has the address %s, which the plan has not shown. Nothing was written. "+
				"List it in addresses, or its network in networks, or release it", address)
		}
	}
	slices.Sort(result)
	return result, nil
}

// addressWarnings says what happens to addresses that the plan does not show, or shows as removed although they stay.
func addressWarnings(config, prior object, a adopted) (warnings []string) {
	var kept, left []string
	for _, address := range addressesOf(prior["addresses"]) {
		isUnmanaged := config["addresses"] == nil || slices.Contains(a.Addresses, address)
		if isUnmanaged && mayBeLease(address, config) && !slices.Contains(addressesOf(config["addresses"]), address) {
			kept = append(kept, address)
		}
	}
	named := networksOf(config)
	for _, network := range networksOf(prior) {
		if !slices.Contains(named, network) && (config["addresses"] == nil || slices.Contains(asList(prior["networks"]), any(network))) {
			left = append(left, network)
		}
	}
	if len(kept) > 0 {
		warnings = append(warnings, fmt.Sprintf("the host %q keeps its addresses as leases: %s; `metadctl host release` releases one",
			prior["name"], strings.Join(kept, ", ")))
	}
	if len(left) > 0 {
		warnings = append(warnings, fmt.Sprintf("the host %q leaves these networks, and its addresses there are released: %s",
			prior["name"], strings.Join(left, ", ")))
	}
	return warnings
}

// networksOf returns the networks that a resource names, also by its addresses.
func networksOf(host object) []string {
	networks := stringsOf(host["networks"])
	for _, address := range addressesOf(host["addresses"]) {
		networks = append(networks, networkOf(address))
	}
	slices.Sort(networks)
	return slices.Compact(networks)
}
