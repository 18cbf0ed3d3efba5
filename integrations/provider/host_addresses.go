package provider

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// This file handles the IP addresses, MAC addresses and networks of a host.
//
// A host may have an IP address that the attribute `addresses` does not list. If `networks` lists its network, the address counts
// as a DHCP lease, and stays. Otherwise it is drift.

const defaultNetwork = "default"

var unseparatedMAC = regexp.MustCompile(`^([[:xdigit:]]{4})([[:xdigit:]]{4})([[:xdigit:]]{4})$`)

// canonicalMAC accepts the spellings that the nodes accept.
func canonicalMAC(text string) (string, bool) {
	mac, err := net.ParseMAC(unseparatedMAC.ReplaceAllString(text, "$1.$2.$3"))
	return mac.String(), err == nil && len(mac) == 6
}

func normalizeAddresses(value any, _ object) (any, error) {
	return normalizeAddressSet(value, func(text string) (string, error) {
		if _, isMAC := canonicalMAC(text); isMAC {
			return "", errors.New("is a MAC address; list it in macs")
		}
		address, err := netip.ParseAddr(text)
		if err != nil || address.Zone() != "" {
			return "", errors.New("is not an address; expected one such as 10.0.0.5 or 10.0.0.5@red")
		}
		return address.Unmap().String(), nil
	})
}

func normalizeMACs(value any, _ object) (any, error) {
	return normalizeAddressSet(value, func(text string) (string, error) {
		if mac, isValid := canonicalMAC(text); isValid {
			return mac, nil
		}
		return "", errors.New("is not a MAC address; expected one such as 52:54:00:00:00:13 or 52:54:00:00:00:13@red")
	})
}

// normalizeAddressSet validates and sorts a set of ADDRESS or ADDRESS@NETWORK. `canonical` converts the part before the @.
func normalizeAddressSet(value any, canonical func(text string) (string, error)) ([]string, error) {
	addresses, err := asStrings(value)
	for i, written := range addresses {
		text, _, _ := strings.Cut(written, "@")
		address, err := canonical(text)
		if err != nil {
			return nil, fmt.Errorf("%q %w", written, err)
		}
		network := networkOf(written)
		if err := checkNetworkName(network); err != nil {
			return nil, err
		}
		addresses[i] = inNetwork(address, network)
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), err
}

// addressesOf and macsOf return the canonical items of a set. They return none if any item is unknown or invalid.

func addressesOf(value any) []string {
	normalized, _ := normalizeAddresses(value, nil)
	addresses, _ := normalized.([]string)
	return addresses
}

func macsOf(value any) []string {
	normalized, _ := normalizeMACs(value, nil)
	macs, _ := normalized.([]string)
	return macs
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

// inNetwork appends the network, as in 10.0.0.5@red. The canonical form omits the default network.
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

// mayBeLease tells whether the address is in one of the host's `networks`, where a DHCP server may have assigned it.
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
			// The configuration lists the address, or the plan has shown its removal.
		case mayBeLease(address, c.config):
			result = append(result, address)
		// Releasing this address would surprise the user: the plan has not shown it, and the host stays in its network.
		case slices.ContainsFunc(wanted, isInSameNetwork):
			return nil, fmt.Errorf("the host has the address %s, which the plan did not show. Nothing was written. "+
				"Add the address to addresses, add its network to networks, or release it with `metadctl host release`", address)
		}
	}
	slices.Sort(result)
	return result, nil
}

// addressWarnings warns where the plan misleads: of addresses that it shows as removed although they stay as leases, and of networks
// that the host leaves, because it may lose leases there that the plan does not show.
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
		warnings = append(warnings, fmt.Sprintf("the host %q keeps these addresses as DHCP leases: %s; to release one, run `metadctl host release`",
			prior["name"], strings.Join(kept, ", ")))
	}
	if len(left) > 0 {
		warnings = append(warnings, fmt.Sprintf("the host %q leaves these networks, and its addresses there are released: %s",
			prior["name"], strings.Join(left, ", ")))
	}
	return warnings
}

// networksOf returns the networks that a resource names in `networks` or in `addresses`.
func networksOf(host object) []string {
	networks := stringsOf(host["networks"])
	for _, address := range addressesOf(host["addresses"]) {
		networks = append(networks, networkOf(address))
	}
	slices.Sort(networks)
	return slices.Compact(networks)
}
