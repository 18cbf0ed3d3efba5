package relay

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// forward asks each node at most once, the healthiest first, and returns a response that confirms the NIC. It returns a
// stale response or a node's 503 only if no other node promises a better one.
func (p *Port) forward(ctx context.Context, r *request) (*response, error) {
	var best *response
	var problems []string
	var tried nodeSet
	for ctx.Err() == nil {
		// A long poll may have taken minutes, so each step looks at the present health.
		index, health := p.relay.healthiest(p.firstNode, tried)
		if index < 0 || best != nil && health <= best.worth() {
			break
		}
		if tried != 0 {
			p.relay.metrics.failovers.Add(1)
		}
		tried |= 1 << index
		n := p.relay.nodes[index]
		got, err := p.ask(ctx, n, r)
		if err != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", n.url, err))
			if !r.isRepeatable && !isWithoutEffect(err) {
				break
			}
			continue
		}
		isFinal := got.isFinal(r)
		if best == nil || got.worth() > best.worth() {
			best, got = got, best
		}
		if got != nil {
			got.close()
		}
		if isFinal {
			break
		}
	}
	if best == nil {
		return nil, errors.New(strings.Join(problems, "; "))
	}
	return best, nil
}

// ask returns only a response that confirms the NIC.
func (p *Port) ask(ctx context.Context, n *node, r *request) (*response, error) {
	got, err := n.exchange(ctx, r, &p.relay.limits, &p.requests)
	if err == nil && !got.confirms(p.nic) {
		defer got.close()
		err = got.rejection()
	}
	if err != nil {
		if ctx.Err() == nil {
			n.probeSoon()
		}
		return nil, err
	}
	return got, nil
}

// isFinal tells whether the request must not go on, even to a healthier node.
func (r *response) isFinal(to *request) bool {
	if r.StatusCode == http.StatusServiceUnavailable {
		// A node that answers a POST so invites its repetition. A long poll may have been held before.
		return to.isHeld && !to.isRepeatable
	}
	// A long poll has had its time, and a POST its effect.
	return to.isHeld && !r.isStream() || !to.isRepeatable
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
	return errors.As(err, new(notTaken)) || errors.As(err, new(denial))
}

// nodeSet has a bit for the index of each node.
type nodeSet uint64

// healthiest returns the index of the best node, or -1 if all are excepted. Among equals, the order begins at `first`.
func (r *Relay) healthiest(first int, except nodeSet) (int, health) {
	best, bestHealth := -1, down
	for step := range r.nodes {
		index := (first + step) % len(r.nodes)
		if health := r.nodes[index].state.Load().health; except&(1<<index) == 0 && (best < 0 || health > bestHealth) {
			best, bestHealth = index, health
		}
	}
	return best, bestHealth
}
