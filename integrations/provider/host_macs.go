package provider

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
)

// This file handles the MAC addresses by which a gateway on a hypervisor recognizes a host.
// A resource manages the MAC addresses of its host only if it has the attribute `macs`.

var unseparatedMAC = regexp.MustCompile(`^([[:xdigit:]]{4})([[:xdigit:]]{4})([[:xdigit:]]{4})$`)

// canonicalMAC accepts the spellings that the nodes accept.
func canonicalMAC(text string) (string, bool) {
	mac, err := net.ParseMAC(unseparatedMAC.ReplaceAllString(text, "$1.$2.$3"))
	return mac.String(), err == nil && len(mac) == 6
}

func normalizeMACs(value any, _ object) (any, error) {
	macs, err := asStrings(value)
	for i, written := range macs {
		text, _, _ := strings.Cut(written, "@")
		mac, isValid := canonicalMAC(text)
		if !isValid {
			return nil, fmt.Errorf("%q is not a MAC address; expected one such as 52:54:00:00:00:13 or 52:54:00:00:00:13@red", written)
		}
		network := networkOf(written)
		if err := checkNetworkName(network); err != nil {
			return nil, err
		}
		macs[i] = inNetwork(mac, network)
	}
	slices.Sort(macs)
	return slices.Compact(macs), err
}

// macsOf returns the canonical MAC addresses of a set; none if it is unknown.
func macsOf(value any) []string {
	normalized, _ := normalizeMACs(value, nil)
	macs, _ := normalized.([]string)
	return macs
}

// addMACs adds the member `macs` only if the MAC addresses change, because nodes up to release 0.5.0 refuse that member.
func addMACs(c change, document object) error {
	if c.config["macs"] == nil {
		return nil
	}
	var present, shown []string
	if c.before != nil {
		present, shown = c.before.macs, macsOf(c.before.attributes["macs"])
	}
	wanted := macsOf(c.config["macs"])
	for _, mac := range present {
		if !slices.Contains(wanted, mac) && !slices.Contains(shown, mac) {
			return fmt.Errorf("it has the MAC address %s, which the plan has not shown. Nothing was written. List it in macs, or release it", mac)
		}
	}
	if !slices.Equal(present, wanted) {
		document["macs"] = wanted
	}
	return nil
}

// macWarnings warns if `macs` was removed from the configuration. The plan then shows the addresses as removed, but they stay.
func macWarnings(config, prior object) []string {
	kept := macsOf(prior["macs"])
	if config["macs"] != nil || len(kept) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the host %q keeps its MAC addresses: %s; to release them, set macs = []", prior["name"], strings.Join(kept, ", "))}
}
