package relay

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
)

// forward asks one node after the other, the healthiest first, and returns a response that confirms the NIC. It returns a
// stale response or a node's 503 only if no other node promises a better one.
func (p *Port) forward(ctx context.Context, r *request) (*response, error) {
	var best *response
	var problems failures
	var tried nodeSet
	for ctx.Err() == nil && (tried == 0 || !r.isLate()) {
		// A long poll may have taken minutes, so each step looks at the present health.
		index, health := p.relay.healthiest(p.order, tried)
		if index < 0 || best != nil && health <= best.worth() {
			break
		}
		if tried != 0 {
			p.relay.metrics.failovers.Add(1)
		}
		tried |= 1 << index
		n := p.relay.nodes[index]
		began := time.Now()
		got, err := p.ask(ctx, n, r)
		if err != nil {
			// The nodes that had failed earlier may be back by now.
			if errors.Is(err, errEvicted) || r.isHeld && time.Since(began) > p.relay.limits.probeTimeout {
				tried = tried&^p.relay.usable() | 1<<index
			}
			problems = append(problems, failure{n.url, err.Error()})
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
		return nil, problems
	}
	return best, nil
}

type failure struct{ url, reason string }

// failures are those of the nodes that a request has tried.
type failures []failure

// Error states each reason once, because the nodes usually fail alike.
func (f failures) Error() string {
	urls := map[string][]string{}
	for _, one := range f {
		urls[one.reason] = append(urls[one.reason], one.url)
	}
	var parts []string
	for reason, list := range urls {
		slices.Sort(list)
		parts = append(parts, strings.Join(slices.Compact(list), ", ")+": "+reason)
	}
	slices.Sort(parts)
	return strings.Join(parts, "; ")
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

func (r *Relay) usable() (nodes nodeSet) {
	for i, n := range r.nodes {
		if n.state.Load().health >= stale {
			nodes |= 1 << i
		}
	}
	return nodes
}

// orderFor shuffles the nodes in a way that is the NIC's own. So the guests of a lost node spread over all others, and go
// back to it with their next request.
func (r *Relay) orderFor(nic NIC) []int {
	order, ranks := make([]int, len(r.nodes)), make([][sha256.Size]byte, len(r.nodes))
	for i, n := range r.nodes {
		order[i], ranks[i] = i, sha256.Sum256([]byte(nic.String()+n.url))
	}
	slices.SortFunc(order, func(a, b int) int { return bytes.Compare(ranks[a][:], ranks[b][:]) })
	return order
}

// healthiest returns the index of the best node, or -1 if all are excepted. Among equals, it takes the first in the order.
func (r *Relay) healthiest(order []int, except nodeSet) (int, health) {
	best, bestHealth := -1, down
	for _, index := range order {
		if health := r.nodes[index].state.Load().health; except&(1<<index) == 0 && (best < 0 || health > bestHealth) {
			best, bestHealth = index, health
		}
	}
	return best, bestHealth
}

// hasRegainedNode tells whether the port would now choose another node, which has become current after that time.
func (p *Port) hasRegainedNode(used *node, after time.Time) bool {
	index, _ := p.relay.healthiest(p.order, 0)
	n := p.relay.nodes[index]
	state := n.state.Load()
	return n != used && state.health == current && state.since.After(after)
}
