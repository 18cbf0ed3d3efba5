package render

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// A lookup that fails gives an empty list, as in confd.
const lookupTimeout = 10 * time.Second

func lookupIPv4(host string) []string { return lookupIP("ip4", host) }
func lookupIPv6(host string) []string { return lookupIP("ip6", host) }

func lookupIP(network, host string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found, _ := net.DefaultResolver.LookupIP(ctx, network, host)
	var addresses []string
	for _, address := range found {
		addresses = append(addresses, address.String())
	}
	slices.Sort(addresses)
	return addresses
}

func lookupSRV(service, protocol, name string) []*net.SRV {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	_, records, err := net.DefaultResolver.LookupSRV(ctx, service, protocol, name)
	if err != nil {
		return []*net.SRV{}
	}
	rank := func(r *net.SRV) string { return fmt.Sprintf("%s%d%d%d", r.Target, r.Port, r.Priority, r.Weight) }
	slices.SortFunc(records, func(a, b *net.SRV) int { return strings.Compare(rank(a), rank(b)) })
	return records
}
