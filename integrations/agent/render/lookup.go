package render

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// This file has the template functions that query DNS, such as lookupIP and lookupSRV.

const lookupTimeout = 10 * time.Second

// Tests set this to reach their own name server.
var dialResolver func(ctx context.Context, network, address string) (net.Conn, error)

// lookup returns an empty result for a name that does not exist, as confd does. If the resolver fails, it returns an error, so
// that the old file is kept.
func lookup[T any](ask func(context.Context, *net.Resolver) ([]T, error)) ([]T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found, err := ask(ctx, &net.Resolver{PreferGo: true, Dial: dialResolver})
	if isMissingName(err) {
		// Ask again with StrictErrors. Without it, "not found" can hide a failure of the resolver for one of the search
		// domains.
		found, err = ask(ctx, &net.Resolver{PreferGo: true, Dial: dialResolver, StrictErrors: true})
	}
	if isMissingName(err) {
		return nil, nil
	}
	return found, err
}

func isMissingName(err error) bool {
	if dnsErr, isDNS := errors.AsType[*net.DNSError](err); isDNS {
		return dnsErr.IsNotFound
	}
	// The name has only addresses of the other family.
	_, isAddress := errors.AsType[*net.AddrError](err)
	return isAddress
}

func lookupIPv4(host string) ([]string, error) { return lookupIP("ip4", host) }
func lookupIPv6(host string) ([]string, error) { return lookupIP("ip6", host) }

func lookupIP(network, host string) ([]string, error) {
	found, err := lookup(func(ctx context.Context, r *net.Resolver) ([]net.IP, error) { return r.LookupIP(ctx, network, host) })
	var addresses []string
	for _, address := range found {
		addresses = append(addresses, address.String())
	}
	slices.Sort(addresses)
	return addresses, err
}

func lookupSRV(service, protocol, name string) ([]*net.SRV, error) {
	records, err := lookup(func(ctx context.Context, r *net.Resolver) ([]*net.SRV, error) {
		_, records, err := r.LookupSRV(ctx, service, protocol, name)
		return records, err
	})
	rank := func(r *net.SRV) string { return fmt.Sprintf("%s%d%d%d", r.Target, r.Port, r.Priority, r.Weight) }
	slices.SortFunc(records, func(a, b *net.SRV) int { return strings.Compare(rank(a), rank(b)) })
	return append([]*net.SRV{}, records...), err
}
