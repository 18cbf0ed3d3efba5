package provider

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
)

// This file handles the MAC addresses by which a gateway on a hypervisor recognizes a host.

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
