// Package lookup connects to nodes by name, in such a way that slow or dead DNS does not prevent a connection.
package lookup

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// After this time of a lookup, the last known addresses are used. The lookup continues for later connections.
	patience = 300 * time.Millisecond
	// The limit of a lookup. The resolver usually waits 5 s for a dead name server, once for each search domain.
	lookupTimeout = time.Minute
	// Long enough for one dead name server.
	prepareTimeout = 6 * time.Second
	// An address of this age is as good as a new response, which may also come from a cache.
	freshAge = 10 * time.Second
	// If an address has not connected after this time, the next one is tried in parallel.
	attemptDelay = 500 * time.Millisecond
	// A client may probe all of its nodes at once.
	maxNodesPerName = 256
)

// Names remembers the addresses of the configured nodes. The zero value is ready for use, also by several goroutines.
type Names struct {
	mutex sync.Mutex
	names map[string]*name
	// Tests replace the system's resolver.
	Resolver func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

type name struct {
	known   []netip.Addr
	knownAt time.Time
	pending *query
}

type query struct {
	since     time.Time
	done      chan struct{}
	addresses []netip.Addr
	err       error
}

type freshKey struct{}

// NeedFreshAddress marks a request that sends a credential to a server that has not proved its identity. An old address may
// have a new owner.
func NeedFreshAddress(ctx context.Context) context.Context {
	return context.WithValue(ctx, freshKey{}, true)
}

type addressKey struct{}

// WithAddress makes Dial use one of the results of NodeAddresses. While the name has this address, the others of its family
// are not tried. The other family remains as a fallback, because this machine may have no route for the chosen one.
func WithAddress(ctx context.Context, address netip.Addr) context.Context {
	return context.WithValue(ctx, addressKey{}, address)
}

// NodeAddresses returns one address for each node behind a name. A node often has both an IPv4 and an IPv6 address, so the
// result has only the family with more addresses, or else the one that the system prefers.
func (n *Names) NodeAddresses(ctx context.Context, host string) ([]netip.Addr, error) {
	addresses, err := n.resolve(ctx, host)
	if err != nil || len(addresses) == 0 {
		return nil, err
	}
	largest, other := byFamily(addresses, addresses[0])
	if len(other) > len(largest) {
		largest = other
	}
	return largest[:min(len(largest), maxNodesPerName)], nil
}

// byFamily separates the addresses that have the family of `like` from the others, and drops duplicates.
func byFamily(addresses []netip.Addr, like netip.Addr) (same, other []netip.Addr) {
	for _, address := range addresses {
		family := &other
		if address = address.Unmap(); address.Is4() == like.Unmap().Is4() {
			family = &same
		}
		if !slices.Contains(*family, address) {
			*family = append(*family, address)
		}
	}
	return same, other
}

// Dial opens a TCP connection to the first address of HOST:PORT that accepts it. The dialer's timeout excludes the lookup.
func (n *Names) Dial(ctx context.Context, dialer *net.Dialer, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if _, notAnIP := netip.ParseAddr(host); err != nil || notAnIP == nil {
		return dialer.DialContext(ctx, "tcp", address)
	}
	addresses, err := n.resolve(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	if chosen, ok := ctx.Value(addressKey{}).(netip.Addr); ok {
		if same, other := byFamily(addresses, chosen); slices.Contains(same, chosen) {
			addresses = append([]netip.Addr{chosen}, other...)
		}
	}
	return dialAny(ctx, dialer, addresses, port)
}

// Prepare waits for the addresses of HOST:PORT, so that a single attempt with a short time limit can succeed with slow DNS.
func (n *Names) Prepare(ctx context.Context, address string) {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	if host, _, err := net.SplitHostPort(address); err == nil {
		n.resolve(ctx, host)
	}
}

func (n *Names) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	q, fallback := n.join(host, ctx.Value(freshKey{}) != nil)
	var timeout <-chan time.Time
	if fallback != nil {
		timeout = time.After(patience - time.Since(q.since))
	}
	select {
	case <-ctx.Done():
		return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: "no response from DNS in time", Name: host, IsTimeout: true}
	case <-timeout:
		return fallback, nil
	case <-q.done:
		if q.err != nil && fallback != nil && !isUnknownName(q.err) {
			return fallback, nil
		}
		return q.addresses, q.err
	}
}

// join returns the running lookup of the host, and starts one if necessary.
func (n *Names) join(host string, needsFresh bool) (q *query, fallback []netip.Addr) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.names == nil {
		n.names = map[string]*name{}
	}
	entry := cmp.Or(n.names[host], &name{})
	n.names[host] = entry
	if entry.pending == nil {
		entry.pending = &query{since: time.Now(), done: make(chan struct{})}
		go n.run(entry, entry.pending, host)
	}
	if needsFresh && time.Since(entry.knownAt) > freshAge {
		return entry.pending, nil
	}
	return entry.pending, entry.known
}

func (n *Names) run(entry *name, q *query, host string) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	resolver := n.Resolver
	if resolver == nil {
		resolver = confirming(net.DefaultResolver)
	}
	q.addresses, q.err = resolver(ctx, "ip", host)
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if q.err == nil || isUnknownName(q.err) {
		entry.known, entry.knownAt = q.addresses, time.Now()
	}
	entry.pending = nil
	close(q.done)
}

// confirming looks up a name as the resolver does, but reports it as unknown only if no query has failed. Go's resolver
// otherwise hides the failure of a search domain behind the "no such host" of another query.
func confirming(resolver *net.Resolver) func(context.Context, string, string) ([]netip.Addr, error) {
	strict := &net.Resolver{PreferGo: true, StrictErrors: true, Dial: resolver.Dial}
	return func(ctx context.Context, network, host string) ([]netip.Addr, error) {
		addresses, err := resolver.LookupNetIP(ctx, network, host)
		if isUnknownName(err) {
			return strict.LookupNetIP(ctx, network, host)
		}
		return addresses, err
	}
}

// isUnknownName tells whether a name server has responded that the name has no address.
func isUnknownName(err error) bool {
	dnsError, ok := errors.AsType[*net.DNSError](err)
	return ok && dnsError.IsNotFound
}

// dialAny returns the first connection, or else the error of the first address. It starts the next attempt when an attempt fails,
// or after attemptDelay. The earlier attempts continue, because a slow address may be the only one that works.
func dialAny(ctx context.Context, dialer *net.Dialer, addresses []netip.Addr, port string) (net.Conn, error) {
	if len(addresses) == 0 {
		return nil, errors.New("the name has no address")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type attempt struct {
		conn net.Conn
		err  error
		// The index of the address.
		index int
	}
	results, returned := make(chan attempt), make(chan struct{})
	defer close(returned)
	dial := func(index int) {
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(addresses[index].Unmap().String(), port))
		select {
		case results <- attempt{conn, err, index}:
		case <-returned:
			if err == nil {
				conn.Close()
			}
		}
	}
	var firstError error
	for started, failed := 0, 0; failed < len(addresses); {
		var nextIsDue <-chan time.Time
		if started < len(addresses) {
			go dial(started)
			started++
			nextIsDue = time.After(attemptDelay)
		}
		select {
		case <-nextIsDue:
		case result := <-results:
			if result.err == nil {
				return result.conn, nil
			}
			if failed++; result.index == 0 {
				firstError = result.err
			}
		}
	}
	return nil, firstError
}
