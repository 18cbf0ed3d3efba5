package relay

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// forward sends a guest's request to the healthiest node, and fails over to the others. It accepts only a response that echoes
// the guest's NIC, which shows that the response is meant for this guest. It returns an outdated response or a node's 503 only
// if no other node has a better response.
func (p *Port) forward(ctx context.Context, r *request) (*response, error) {
	if !r.isLongLived {
		p.relay.shortRequests.Add(1)
	}
	var c choice
	var tried []*node
	start := p.marks.recent()
	// Whether a node may have acted on a request that can't simply be repeated.
	isSpent := false
	for ctx.Err() == nil && (tried == nil || !r.isPastDeadline()) {
		// Read the nodes' health again for each attempt, because a long poll may have taken minutes.
		n, state := p.relay.healthiest(p.rank, tried)
		if n == nil || !c.mayImproveAt(state) || isSpent && !r.canResumeFrom(start, state) {
			break
		}
		try := r
		if isSpent {
			try = r.withParameter(fmt.Sprint("prev_version=", start.latest))
		} else if c.best != nil && c.best.grade > declined {
			try = r.within(p.relay.limits.fallbackTimeout)
		}
		if tried != nil {
			p.relay.metrics.failovers.Add(1)
			// Pass on only the remaining time. The guest would give up if each node waited for the full timeout.
			if !r.waitsUntil.IsZero() {
				try = try.withTimeout(time.Until(r.waitsUntil))
			}
		}
		tried = append(tried, n)
		began := time.Now()
		resp, err := p.tryNode(ctx, n, state, try)
		if errors.Is(err, errSlow) {
			// The slow node has not failed, so it remains the last resort.
			tried = tried[:0]
			continue
		}
		if err != nil {
			// Time has passed, so allow another try at the nodes that failed earlier and are usable now.
			if errors.Is(err, errEvicted) || r.isLongLived && try.deadline.IsZero() && time.Since(began) > p.relay.limits.probeTimeout {
				tried = slices.DeleteFunc(tried, func(other *node) bool { return other != n && other.state.Load().health >= stale })
			}
			c.problems = append(c.problems, failure{n.url, err.Error()})
			isSpent = isSpent || !r.isRetryable && !wasNotProcessed(err)
			continue
		}
		c.consider(resp)
		if resp.grade == declined {
			// A POST that got 503 is safe to repeat at another node. A long poll may have been held for a while.
			isSpent = isSpent || r.isLongPoll && !r.isRetryable
		} else if r.isLongPoll && resp.isTooOld() {
			// The long poll has finished waiting. Fetch its result from another node, without waiting again.
			r, isSpent = r.withTimeout(0), false
			r.isRetryable = true
		} else if r.isLongPoll || !r.isRetryable {
			// A long poll has already waited, and a POST has already taken effect.
			break
		}
	}
	if c.lagging != nil {
		p.retryWithBarrier(ctx, r, &c)
	}
	if c.best == nil {
		return nil, c.problems
	}
	return c.best, nil
}

// canResumeFrom tells whether a long poll that specifies no version can continue on a node in this state. The poll then waits
// from the last version that the NIC received before the poll began. Every later change has a higher version, so none is
// missed.
func (r *request) canResumeFrom(start highWaterMark, state *nodeState) bool {
	return r.isLongPoll && start.latest > 0 && start.cluster == state.cluster
}

type failure struct{ url, reason string }

// failures lists the nodes on which a request failed, with the reasons.
type failures []failure

// Error states each reason once, because the nodes usually fail for the same reason.
func (f failures) Error() string {
	if len(f) == 0 {
		return "none of the known nodes is usable; `metad-gateway status` shows why"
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

// tryNode sends the request to one node, and grades the response. A response that does not confirm the NIC becomes an error.
func (p *Port) tryNode(ctx context.Context, n *node, state *nodeState, r *request) (*response, error) {
	before := p.marks.of(state.cluster)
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
	resp.source, resp.grade = state, p.gradeOf(resp, r, before)
	return resp, nil
}

// wasNotProcessed tells whether the node has certainly not acted on the request.
func wasNotProcessed(err error) bool {
	return errors.As(err, new(unprocessedError)) || IsDenied(err)
}

// ranking assigns each node a number. The node with the lowest number is tried first.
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

// healthiest returns the best node that is not in `except` and not unused, or nil. With equal health, a node that is not slow wins,
// then a preferred node or the newest of the stale ones, and then the lower rank.
func (r *Relay) healthiest(rank ranking, except []*node) (best *node, bestState *nodeState) {
	for _, n := range r.nodes() {
		state := n.state.Load()
		if state.health == unused || slices.Contains(except, n) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(state.health, bestState.health), compareBools(bestState.isSlow, state.isSlow),
			compareBools(state.isPreferred, bestState.isPreferred), compareStale(state, bestState), cmp.Compare(rank(best), rank(n))) > 0 {
			best, bestState = n, state
		}
	}
	return best, bestState
}

// compareStale is positive if stale node a is considered newer than b. Current nodes are not compared, because their versions
// differ only as a result of being probed at different times.
func compareStale(a, b *nodeState) int {
	if a.health != stale {
		return 0
	}
	return cmp.Or(compareBools(a.isTrusted, b.isTrusted), cmp.Compare(a.version, b.version))
}

// hasBetterNode tells whether a stream should move away from the node `used`: the port would now choose another node, and
// since `after`, either that node has recovered or `used` has become slow.
func (p *Port) hasBetterNode(used *node, after time.Time) bool {
	n, state := p.relay.healthiest(p.rank, nil)
	own := used.state.Load()
	return n != nil && n != used && state.health == current && (state.since.After(after) || own.isSlow && own.since.After(after))
}
