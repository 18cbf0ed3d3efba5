package client

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"metad/integrations/internal/lookup"
)

const (
	resolveEvery = time.Minute
	// How long the first calls wait for the addresses, so that a slow lookup of one name does not block the other nodes.
	firstLookupWait = 300 * time.Millisecond
)

// node is a configured URL, or one address of its name if the name has several.
type node struct {
	*url.URL
	address netip.Addr
	// A transport keeps its connections by host name, so each address needs its own.
	transport *http.Transport
	// A watch starts at the node with the lowest rank.
	rank float64
	// Whether Manage.admit has accepted the node.
	isAdmitted atomic.Bool
}

// labelled adds the node's address to its URL or host name, for a message.
func (n *node) labelled(name string) string {
	if !n.address.IsValid() {
		return name
	}
	return fmt.Sprintf("%s (%s)", name, n.address)
}

func (n *node) String() string {
	return n.labelled(n.URL.String())
}

func byRank(a, b *node) int {
	return cmp.Compare(a.rank, b.rank)
}

// nodeList keeps the nodes of a client up to date with DNS. The Node.js client follows the same rules, in node-ring.ts.
type nodeList struct {
	names     lookup.Names
	endpoints []*node
	mutex     sync.Mutex
	// The nodes of each endpoint whose name has several addresses.
	expanded  map[*node][]*node
	resolveAt time.Time
	// Closed when the first lookups have finished, or after firstLookupWait.
	ready <-chan struct{}
}

// known returns the nodes in the order of their endpoints.
func (l *nodeList) known() (nodes []*node) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, endpoint := range l.endpoints {
		if own := l.expanded[endpoint]; own != nil {
			nodes = append(nodes, own...)
		} else {
			nodes = append(nodes, endpoint)
		}
	}
	return nodes
}

// resolve is like known, but first starts the lookups if they are due. It waits only for the first ones.
func (l *nodeList) resolve(ctx context.Context) []*node {
	select {
	case <-l.startLookups():
	case <-ctx.Done():
	}
	return l.known()
}

func (l *nodeList) startLookups() <-chan struct{} {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if time.Now().Before(l.resolveAt) {
		return l.ready
	}
	l.resolveAt = time.Now().Add(resolveEvery)
	var lookups sync.WaitGroup
	for _, endpoint := range l.endpoints {
		if _, notAnIP := netip.ParseAddr(endpoint.Hostname()); notAnIP != nil {
			lookups.Go(func() { l.update(endpoint) })
		}
	}
	if l.ready == nil {
		first, finish := context.WithTimeout(context.Background(), firstLookupWait)
		l.ready = first.Done()
		go func() { lookups.Wait(); finish() }()
	}
	return l.ready
}

// update keeps the nodes as they are if the lookup fails. The next connection reports the failure.
func (l *nodeList) update(endpoint *node) {
	addresses, err := l.names.NodeAddresses(context.Background(), endpoint.Hostname())
	if err != nil {
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	old := l.expanded[endpoint]
	delete(l.expanded, endpoint)
	if len(addresses) < 2 {
		return
	}
	own := make([]*node, len(addresses))
	for i, address := range addresses {
		if at := slices.IndexFunc(old, func(n *node) bool { return n.address == address }); at >= 0 {
			own[i] = old[at]
		} else {
			own[i] = &node{URL: endpoint.URL, address: address, transport: endpoint.transport.Clone(), rank: rand.Float64()}
		}
	}
	slices.SortFunc(own, byRank)
	l.expanded[endpoint] = own
}
