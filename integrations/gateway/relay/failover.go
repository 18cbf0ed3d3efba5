package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// forward asks each node at most once, the healthiest first, and returns a response that confirms the NIC. It returns a
// stale response or a node's 503 only if no other node promises a better one.
func (p *Port) forward(ctx context.Context, r *request) (*response, error) {
	var best *response
	var problems []string
	for i, next := range p.relay.ranked(p.firstNode) {
		if best != nil && next.health <= best.worth() {
			break
		}
		if i > 0 {
			p.relay.metrics.failovers.Add(1)
		}
		got, err := next.node.exchange(ctx, r, &p.relay.limits, &p.requests)
		if err == nil && !got.confirms(p.nic) {
			err = got.rejection()
			got.close()
		}
		if err != nil {
			if ctx.Err() != nil {
				break
			}
			next.node.probeSoon()
			problems = append(problems, fmt.Sprintf("%s: %v", next.node.url, err))
			if !r.isRepeatable && !isWithoutEffect(err) {
				break
			}
			continue
		}
		if best == nil || got.worth() > best.worth() {
			best, got = got, best
		}
		if got != nil {
			got.close()
		}
		// A long poll has had its time, and a POST its effect.
		if best.StatusCode != http.StatusServiceUnavailable && (r.isHeld && !best.isStream() || !r.isRepeatable) {
			break
		}
		// A 503 can end a long poll too.
		if r.isHeld && !r.isRepeatable {
			break
		}
	}
	if best == nil {
		return nil, errors.New(strings.Join(problems, "; "))
	}
	return best, nil
}

// worth is the health that a node must exceed for its response to be worth the try.
func (r *response) worth() health {
	switch {
	// With that header, it tells a guest to wait for its registration. Every current node would say the same.
	case r.StatusCode == http.StatusServiceUnavailable && r.Header.Get("X-Metad-Unregistered") != "true":
		return refusing
	case r.Header.Get("X-Metad-Stale") == "true":
		return stale
	}
	return current
}

// isWithoutEffect tells whether the node has certainly not acted on the request.
func isWithoutEffect(err error) bool {
	return errors.As(err, new(notSent)) || errors.As(err, new(denial))
}

type rankedNode struct {
	node   *node
	health health
}

// ranked returns the nodes by their health. Among equals, the order begins at `first`.
func (r *Relay) ranked(first int) []rankedNode {
	ranked := make([]rankedNode, len(r.nodes))
	for i := range ranked {
		n := r.nodes[(first+i)%len(ranked)]
		ranked[i] = rankedNode{n, n.state.Load().health}
	}
	slices.SortStableFunc(ranked, func(a, b rankedNode) int { return cmp.Compare(b.health, a.health) })
	return ranked
}
