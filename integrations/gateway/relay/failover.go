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

// forward sends a guest's request to the healthiest node, and fails over to the others. It accepts only a response that echoes
// the guest's NIC, which shows that the node has answered for this guest. It returns a stale response or a node's 503 only if no
// untried node is healthy enough to give a better one.
func (p *Port) forward(ctx context.Context, r *request) (*response, error) {
	var best *response
	var problems failures
	var tried []*node
	for ctx.Err() == nil && (tried == nil || !r.isPastDeadline()) {
		// Read the nodes' health again for each try, because a long poll may have taken minutes.
		n, state := p.relay.healthiest(p.rank, tried)
		if n == nil || best != nil && state.health <= best.quality() {
			break
		}
		if tried != nil {
			p.relay.metrics.failovers.Add(1)
		}
		tried = append(tried, n)
		began := time.Now()
		resp, err := p.tryNode(ctx, n, r)
		if err != nil {
			// Time has passed, so allow another try at the nodes that failed earlier and are usable now.
			if errors.Is(err, errEvicted) || r.isLongLived && time.Since(began) > p.relay.limits.probeTimeout {
				tried = slices.DeleteFunc(tried, func(other *node) bool { return other != n && other.state.Load().health >= stale })
			}
			problems = append(problems, failure{n.url, err.Error()})
			if !r.isRetryable && !wasNotProcessed(err) {
				break
			}
			continue
		}
		isFinal := resp.isFinal(r)
		if best == nil || resp.quality() > best.quality() {
			best, resp = resp, best
		}
		if resp != nil {
			resp.close()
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

// failures lists why each node that a request has tried has failed.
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

// tryNode sends the request to one node. A response that does not confirm the NIC becomes an error.
func (p *Port) tryNode(ctx context.Context, n *node, r *request) (*response, error) {
	resp, err := n.exchange(ctx, r, &p.relay.limits, &p.requests)
	if err == nil && !resp.confirms(p.nic) {
		defer resp.close()
		err = resp.rejection()
	}
	if err != nil {
		if ctx.Err() == nil {
			n.probeSoon()
		}
		return nil, err
	}
	return resp, nil
}

// isFinal tells whether the guest must get this response, even if a healthier node could be tried.
func (r *response) isFinal(req *request) bool {
	if r.StatusCode == http.StatusServiceUnavailable {
		// A POST that got 503 is safe to repeat at another node. A long poll without a version is not: the node may have held
		// it for a while, and a repetition could miss a change.
		return req.isLongLived && !req.isRetryable
	}
	// A long poll has already waited, and a POST has already taken effect.
	return req.isLongLived && !r.isStream() || !req.isRetryable
}

// quality rates the response on the scale of node health. forward tries another node only if that node's health is higher.
func (r *response) quality() health {
	switch {
	// A 503 with this header tells the guest to wait until it is registered. That is a valid answer, which every current node
	// would give.
	case r.StatusCode == http.StatusServiceUnavailable && r.Header.Get("X-Metad-Unregistered") != "true":
		return refusing
	case r.Header.Get("X-Metad-Stale") == "true":
		return stale
	}
	return current
}

// wasNotProcessed tells whether the node has certainly not acted on the request.
func wasNotProcessed(err error) bool {
	return errors.As(err, new(unprocessedError)) || errors.As(err, new(deniedError))
}

// ranking gives each node a number. The lowest comes first.
type ranking func(*node) uint64

// rankFor gives each NIC its own fixed order of the nodes (rendezvous hashing). So the guests of a failed node spread over all
// other nodes, and return with their next request once it is back.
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

// healthiest returns the best node that is not in `except` and not unused, or nil. With equal health, a preferred node wins,
// and then the lower rank.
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

// hasRecoveredNode tells whether a stream should move away from the node `used`: the port would now choose another node, which
// has become current since `after`.
func (p *Port) hasRecoveredNode(used *node, after time.Time) bool {
	n, state := p.relay.healthiest(p.rank, nil)
	return n != nil && n != used && state.health == current && state.since.After(after)
}
