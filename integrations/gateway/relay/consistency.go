package relay

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
)

// This file chooses among the responses of several nodes, to give guests monotonic reads; see docs/vm-api.md. It checks
// each response after it has arrived, which adds no load to a healthy cluster.

// grade rates how suitable a response is for the guest. Higher is better.
type grade int

const (
	// The guest must not receive the response: it is older than the request allows, or belongs to the NIC's previous host.
	forbidden grade = iota
	// The node responded with 503.
	declined
	// The response is older than the NIC's high-water mark. The guest receives it only if no node has a better one.
	belowMark
	// The node marked the response as stale.
	markedStale
	good
)

// gradeOf grades a response. `before` is the NIC's high-water mark at the time when the request was sent.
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

	// Outdated data may belong to the NIC's previous host, and so to another tenant.
	mayBeOutdated := isBelowMark || resp.isMarkedStale()
	mayExposePreviousHost := mayBeOutdated && now.predatesHostChange(resp)
	// A guest opts out of older data by requesting a newer version, or by refusing stale responses.
	refusesOlderData := isBelowRequested || r.header.Get(staleHeader) == "refuse"

	switch {
	case mayExposePreviousHost:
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

// choice collects the nodes' responses to one request.
type choice struct {
	// Nil if no response may reach the guest.
	best     *response
	problems failures
	// The responses that were too old although their nodes are in contact with the leader. They may already be closed.
	lagging []*response
}

// consider compares the response with the best one so far, keeps the better one, and closes the other.
func (c *choice) consider(resp *response) {
	if resp.isLagging() {
		c.lagging = append(c.lagging, resp)
	}
	if resp.grade == forbidden {
		c.problems = append(c.problems, failure{resp.node.url, fmt.Sprintf("the node has only version %d, which is too old for this guest", resp.version())})
	} else if c.best == nil || resp.isBetterThan(c.best) {
		c.best, resp = resp, c.best
	}
	if resp != nil {
		resp.close()
	}
}

func (r *response) isBetterThan(other *response) bool {
	// Ignore the high-water mark when both responses are outdated, because the mark may come from an untrusted invited learner.
	if r.isFallback() && other.isFallback() {
		return compareAge(r, other) > 0
	}
	return cmp.Or(cmp.Compare(r.grade, other.grade), compareAge(r, other)) > 0
}

// compareAge is positive if response a is considered newer than b. A trusted node always wins over an untrusted one, because an
// invited learner can report any version.
func compareAge(a, b *response) int {
	return cmp.Or(compareBools(a.source.isTrusted, b.source.isTrusted), cmp.Compare(a.version(), b.version()))
}

// mayImproveAt tells whether a node in this state could return a better response than the best one so far.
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

// retryWithBarrier repeats the request as a linearizable read on the lagging nodes. Such a node then either catches up, or
// proves that the cluster does not have the expected version. In that case the high-water mark may be wrong, for example
// because an invited learner reported a false version. Only a trusted node's response can reset the mark.
func (p *Port) retryWithBarrier(ctx context.Context, r *request, c *choice) {
	strict := r.withParameter("consistency=linearizable").within(p.relay.limits.fallbackTimeout)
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
		// A node tells an unregistered guest to wait before it runs the read barrier, so that response proves nothing.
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

// prepare makes the chosen response ready for the guest, and raises the NIC's high-water mark.
func (p *Port) prepare(resp *response, r *request) error {
	if resp.showsState(r) {
		p.marks.raise(resp)
	}
	if resp.grade == belowMark {
		p.relay.metrics.belowMark.Add(1)
		return resp.markStale()
	}
	return nil
}
