package relay

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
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
	var tried []*node
	for ctx.Err() == nil && (tried == nil || !r.isLate()) {
		// A long poll may have taken minutes, so each step looks at the present health.
		n, state := p.relay.healthiest(p.rank, tried)
		if n == nil || best != nil && state.health <= best.worth() {
			break
		}
		if tried != nil {
			p.relay.metrics.failovers.Add(1)
		}
		tried = append(tried, n)
		began := time.Now()
		got, err := p.ask(ctx, n, r)
		if err != nil {
			// The nodes that had failed earlier may be back by now.
			if errors.Is(err, errEvicted) || r.isHeld && time.Since(began) > p.relay.limits.probeTimeout {
				tried = slices.DeleteFunc(tried, func(other *node) bool { return other != n && other.state.Load().health >= stale })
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
	if len(f) == 0 {
		return "all known nodes are unused"
	}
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

// ranking gives each node a number. The lowest comes first.
type ranking func(*node) uint64

// rankFor shuffles the nodes in a way that is the NIC's own. So the guests of a lost node spread over all others, and go
// back to it with their next request.
func rankFor(nic NIC) ranking {
	seed := hashOf(nic.String())
	return func(n *node) uint64 {
		mixed := (seed ^ n.hash) * 0x9e3779b97f4a7c15
		return (mixed ^ mixed>>32) * 0x9e3779b97f4a7c15
	}
}

func hashOf(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}

// healthiest returns the best node, or nil if all are excepted or unused. Among equals, a preferred one wins.
func (r *Relay) healthiest(rank ranking, except []*node) (best *node, bestState *nodeState) {
	for _, n := range r.nodes() {
		state := n.state.Load()
		if state.health == unused || slices.Contains(except, n) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(state.health, bestState.health), compareBools(state.isPreferred, bestState.isPreferred),
			cmp.Compare(rank(best), rank(n))) > 0 {
			best, bestState = n, state
		}
	}
	return best, bestState
}

// hasRegainedNode tells whether the port would now choose another node, which has become current after that time.
func (p *Port) hasRegainedNode(used *node, after time.Time) bool {
	n, state := p.relay.healthiest(p.rank, nil)
	return n != nil && n != used && state.health == current && state.since.After(after)
}
