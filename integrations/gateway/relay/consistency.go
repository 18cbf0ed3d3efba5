package relay

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
)

// This file chooses among the responses of several nodes, so that a guest never goes back in time: see docs/consistency.md.
// It checks each response after it has arrived. That costs a healthy cluster nothing, and works with nodes of every release.

// grade is how good a response is for its guest. Higher is better.
type grade int

const (
	// The guest must not get it: it is older than a version that the request names, or shows an earlier host.
	forbidden grade = iota
	// The node has answered 503.
	declined
	// It is older than the NIC's floor. The guest gets it only if no node has anything better.
	belowFloor
	// Its node has marked it as stale.
	outOfTouch
	good
)

// gradeOf grades a response. `before` is the NIC's floor when the request was sent.
func (p *Port) gradeOf(resp *response, r *request, before floor) grade {
	if resp.isDeclined() {
		return declined
	}
	if resp.showsState(r) {
		now, version := p.floors.of(before.cluster), resp.version()
		// The NIC may have got newer data during a long poll. The 404 of a handover is older on purpose: see handover.ts.
		isHandover := resp.StatusCode == http.StatusNotFound &&
			(resp.Header.Get(hostHeader) != before.host || parseVersion(resp.Header.Get(sinceHeader)) > version)
		if r.isLongPoll && !isHandover {
			before = now
		}
		isBelow := version < before.version
		switch {
		// A node before 0.8.0 answers a long poll although it lacks its version.
		case r.isLongPoll && version < r.named.newest && !r.hasBarrier,
			(isBelow || resp.isMarkedStale()) && now.hasEarlierHost(resp),
			isBelow && (version < r.named.newest || r.header.Get(staleHeader) == "refuse"):
			return forbidden
		case isBelow:
			return belowFloor
		}
	}
	if resp.isMarkedStale() {
		return outOfTouch
	}
	return good
}

func (r *response) isTooOld() bool {
	return r.grade == forbidden || r.grade == belowFloor
}

// choice has what the nodes have answered to one request so far.
type choice struct {
	// Nil if no response may reach the guest.
	best     *response
	problems failures
	// The responses that were too old, although their nodes are in touch with the leader. They may be closed.
	lagging []*response
}

// consider keeps the better one of this response and the best so far, and closes the other.
func (c *choice) consider(resp *response) {
	if resp.isTooOld() && !resp.isMarkedStale() {
		c.lagging = append(c.lagging, resp)
	}
	if resp.grade == forbidden {
		c.problems = append(c.problems, failure{resp.node.url, fmt.Sprintf("has only version %d, which is too old for this guest", resp.version())})
	} else if c.best == nil || resp.isBetterThan(c.best) {
		c.best, resp = resp, c.best
	}
	if resp != nil {
		resp.close()
	}
}

func (r *response) isBetterThan(other *response) bool {
	// Between two old states, the floor must not decide. It may be no more than an invited learner's claim.
	if min(r.grade, other.grade) >= belowFloor && max(r.grade, other.grade) < good {
		return compareAge(r, other) > 0
	}
	return cmp.Or(cmp.Compare(r.grade, other.grade), compareAge(r, other)) > 0
}

// compareAge is positive if the first response counts as newer. An invited learner can claim any version.
func compareAge(a, b *response) int {
	return cmp.Or(compareBools(a.source.isTrusted, b.source.isTrusted), cmp.Compare(a.version(), b.version()))
}

// mayImproveAt tells whether a node in this state is worth asking.
func (c *choice) mayImproveAt(state *nodeState) bool {
	switch best := c.best; {
	case best == nil:
		return true
	case best.grade == good:
		return false
	case best.grade == outOfTouch:
		isNewer := state.isTrusted && (!best.source.isTrusted || state.version > best.version())
		return state.health > stale || state.health == stale && isNewer
	}
	return state.health > refusing
}

// askWithBarrier repeats a request as a linearizable one, at the nodes that lag. Such a node then either catches up, or proves that
// the cluster has no such version. Only a trusted node can prove that of the floor, which an invited learner may have made up.
func (p *Port) askWithBarrier(ctx context.Context, r *request, c *choice) {
	strict := r.withParameter("consistency=linearizable").within(p.relay.limits.giveWayTimeout)
	strict.hasBarrier = true
	slices.SortStableFunc(c.lagging, func(a, b *response) int { return compareAge(b, a) })
	for _, old := range c.lagging {
		isSettled := c.best != nil && c.best.grade == good && (c.best.source.isTrusted || !old.source.isTrusted)
		if isSettled || strict.isPastDeadline() || ctx.Err() != nil {
			return
		}
		state := old.node.state.Load()
		if state.health < stale {
			continue
		}
		before := p.floors.of(state.cluster)
		resp, err := p.tryNode(ctx, old.node, state, strict)
		if err != nil {
			c.problems = append(c.problems, failure{old.node.url, err.Error()})
			continue
		}
		// A node before 0.8.0 may refuse a guest without a host before its barrier. So that refusal proves nothing.
		mayLackBarrier := resp.StatusCode >= http.StatusBadRequest && resp.host() == ""
		if state.isTrusted && resp.isTooOld() && !resp.isMarkedStale() && !mayLackBarrier {
			if resp.grade = good; resp.version() < before.version {
				p.floors.refute(before)
			}
		}
		c.consider(resp)
	}
}

// prepare makes the chosen response ready for the guest, and raises the NIC's floor.
func (p *Port) prepare(resp *response, r *request) error {
	if resp.showsState(r) {
		p.floors.raise(resp)
	} else if resp.StatusCode >= http.StatusBadRequest && r.header[versionHeader] == nil {
		// A node before 0.8.0 sends its own version. The Node.js client, which sends this header, needs that to notice a new cluster.
		r.named.keepIn(resp.Header)
	}
	if resp.grade == belowFloor {
		p.relay.metrics.belowFloor.Add(1)
		return resp.markStale()
	}
	return nil
}
