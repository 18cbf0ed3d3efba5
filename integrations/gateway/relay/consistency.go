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
	belowMark
	// Its node has marked it as stale.
	markedStale
	good
)

// gradeOf grades a response. `before` is the NIC's floor when the request was sent.
func (p *Port) gradeOf(resp *response, r *request, before highWaterMark) grade {
	if resp.isDeclined() {
		return declined
	}
	if resp.showsState(r) {
		if result := gradeVersion(resp, r, before, p.marks.of(before.cluster)); result != good {
			return result
		}
	}
	if resp.isMarkedStale() {
		return markedStale
	}
	return good
}

// gradeVersion compares the version of a response with the versions in the request, and with the NIC's high-water mark.
// `before` is the mark when the request was sent, and `now` is the mark when the response arrived.
func gradeVersion(resp *response, r *request, before, now highWaterMark) grade {
	// During a long poll, the NIC may have received newer data through other requests, so the current mark applies.
	mark := before
	if r.isLongPoll && !resp.isHandoverFrom(before.host) {
		mark = now
	}
	isBelowMark := resp.version() < mark.version
	isBelowRequested := resp.version() < r.requested.newest

	// A node before 0.8.0 responds to a long poll even if it has not reached the requested version. Only a read barrier can
	// show that the cluster does not have that version either.
	isLaggingPoll := r.isLongPoll && isBelowRequested && !r.hasBarrier
	// Outdated data may belong to the NIC's previous host, and so to another tenant.
	mayBeOutdated := isBelowMark || resp.isMarkedStale()
	mayExposePreviousHost := mayBeOutdated && now.predatesHostChange(resp)
	// A guest opts out of older data by requesting a newer version, or by refusing stale responses.
	refusesOlderData := isBelowRequested || r.header.Get(staleHeader) == "refuse"

	switch {
	case isLaggingPoll, mayExposePreviousHost:
		return forbidden
	case isBelowMark && refusesOlderData:
		return forbidden
	case isBelowMark:
		return belowMark
	}
	return good
}

// isHandoverFrom tells whether this is the 404 that completes a long poll when the NIC no longer belongs to `host`. That
// response carries an older version on purpose; see handover.ts.
func (r *response) isHandoverFrom(host string) bool {
	if r.StatusCode != http.StatusNotFound {
		return false
	}
	hasOtherHost := r.Header.Get(hostHeader) != host
	predatesHost := r.version() < parseVersion(r.Header.Get(sinceHeader))
	return hasOtherHost || predatesHost
}

func (r *response) isTooOld() bool {
	return r.grade == forbidden || r.grade == belowMark
}

// isFallback tells whether the response has outdated data that the guest may receive if no node has current data.
func (r *response) isFallback() bool {
	return r.grade == belowMark || r.grade == markedStale
}

// isLagging tells whether the response is too old although its node considers itself current.
func (r *response) isLagging() bool {
	return r.isTooOld() && !r.isMarkedStale()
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
	if resp.isLagging() {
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
	if r.isFallback() && other.isFallback() {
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
	case best.grade == markedStale:
		isNewer := state.isTrusted && (!best.source.isTrusted || state.version > best.version())
		return state.health > stale || (state.health == stale && isNewer)
	}
	return state.health > refusing
}

// retryWithBarrier repeats a request as a linearizable one, at the nodes that lag. Such a node then either catches up, or proves that
// the cluster has no such version. Only a trusted node can prove that of the floor, which an invited learner may have made up.
func (p *Port) retryWithBarrier(ctx context.Context, r *request, c *choice) {
	strict := r.withParameter("consistency=linearizable").within(p.relay.limits.fallbackTimeout)
	strict.hasBarrier = true
	slices.SortStableFunc(c.lagging, func(a, b *response) int { return compareAge(b, a) })
	for _, old := range c.lagging {
		hasGoodResponse := c.best != nil && c.best.grade == good
		isSettled := hasGoodResponse && (c.best.source.isTrusted || !old.source.isTrusted)
		if isSettled || strict.isPastDeadline() || ctx.Err() != nil {
			return
		}
		state := old.node.state.Load()
		if state.health < stale {
			continue
		}
		before := p.marks.of(state.cluster)
		resp, err := p.tryNode(ctx, old.node, state, strict)
		if err != nil {
			c.problems = append(c.problems, failure{old.node.url, err.Error()})
			continue
		}
		// A node before 0.8.0 may refuse a guest without a host before its barrier. So that refusal proves nothing.
		mayHaveSkippedBarrier := resp.StatusCode >= http.StatusBadRequest && resp.host() == ""
		isNewestInCluster := state.isTrusted && resp.isLagging() && !mayHaveSkippedBarrier
		if isNewestInCluster {
			resp.grade = good
			if resp.version() < before.version {
				p.marks.discard(before)
			}
		}
		c.consider(resp)
	}
}

// prepare makes the chosen response ready for the guest, and raises the NIC's floor.
func (p *Port) prepare(resp *response, r *request) error {
	if resp.showsState(r) {
		p.marks.raise(resp)
	} else if resp.StatusCode >= http.StatusBadRequest && r.header[versionHeader] == nil {
		// A node before 0.8.0 sends its own version. The Node.js client, which sends this header, needs that to notice a new cluster.
		r.requested.keepIn(resp.Header)
	}
	if resp.grade == belowMark {
		p.relay.metrics.belowMark.Add(1)
		return resp.markStale()
	}
	return nil
}
