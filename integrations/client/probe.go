package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"
)

// A slow response may come from a hung node, or from a large request. To tell which, the client probes the node while it
// waits. The Node.js client follows the same rules, in attempts.ts.
const (
	// The patience is how long a node may fail its probes before a call moves to another node. It is a quarter of the
	// call's timeout, but at most this. Within maxPatience, a stale node refuses a write by itself, so that the outcome
	// is known.
	maxPatience = 7 * time.Second
	// The node that replaces a hung one gets this many times the patience. If it stops responding too, the request itself is
	// the likely cause.
	replacementFactor = 4
)

// health is what a probe shows of a node. Higher is better.
type health int

const (
	unresponsive health = iota
	// The node is cut off, wiped or quarantined, or the cluster has no quorum.
	notCurrent
	current
)

// replacedNode is the error of an attempt that was cancelled in favour of a healthier node, the `replacement`.
type replacedNode struct {
	error
	replacement *node
}

func (m *Manage) patience() time.Duration {
	return min(maxPatience, m.timeout/4)
}

func (m *Manage) probe(ctx context.Context, node *node, limit time.Duration) health {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	reply, err := m.client.exchange(ctx, node, request{method: http.MethodGet, path: "/current", header: m.header})
	switch {
	// A proxy returns 502 or 504 if its node does not respond.
	case err != nil || reply.status == http.StatusBadGateway || reply.status == http.StatusGatewayTimeout:
		return unresponsive
	case reply.status == http.StatusOK:
		return current
	}
	return notCurrent
}

// findBest probes all other nodes at once. It returns the first that proves current, or else the first that responds.
func (m *Manage) findBest(ctx context.Context, except *node) (*node, health) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		node   *node
		health health
	}
	others := slices.DeleteFunc(m.client.nodes.known(), func(n *node) bool { return n == except })
	results := make(chan result, len(others))
	for _, node := range others {
		go func() { results <- result{node, m.probe(ctx, node, m.patience())} }()
	}
	best := result{except, unresponsive}
	for left := len(others); left > 0 && best.health < current; left-- {
		if next := <-results; next.health > best.health {
			best = next
		}
	}
	return best.node, best.health
}

// watchNode probes a node until the context ends. It calls `leave` when the node has not been current for `patience`, and
// another node is healthier.
func (m *Manage) watchNode(ctx context.Context, node *node, patience time.Duration, leave context.CancelCauseFunc) {
	step := patience / 4
	end := time.Now().Add(patience)
	for Sleep(ctx, step); ctx.Err() == nil; Sleep(ctx, step) {
		own := m.probe(ctx, node, max(time.Until(end), step))
		if own == current {
			end = time.Now().Add(patience)
		}
		if time.Now().Before(end) {
			continue
		}
		if replacement, found := m.findBest(ctx, node); found > own {
			reason := "does not respond"
			if own == notCurrent {
				reason = "the node is not up to date with the cluster, and did not respond to the request in time"
			}
			leave(replacedNode{errors.New(reason), replacement})
			return
		}
	}
}

// uninformedDenial is a 401 or 403 from a node that is not current, and so may not know the credential. It has no Unwrap,
// because callers would take the status as proof that the credential is invalid.
type uninformedDenial struct {
	denial error
}

func (d uninformedDenial) Error() string {
	return "the node denied access, but it may not know the credential, because it has lost its data or is out of contact with the cluster"
}

// isUninformedDenial tells whether a node has refused the sender, but may not know the cluster's credentials.
func (m *Manage) isUninformedDenial(ctx context.Context, node *node, err error) bool {
	return isDenial(err) && len(m.client.nodes.known()) > 1 && m.probe(ctx, node, m.patience()) != current
}

func isDenial(err error) bool {
	return HasStatus(err, http.StatusUnauthorized) || HasStatus(err, http.StatusForbidden)
}
