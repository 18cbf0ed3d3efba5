package relay

import (
	"sync/atomic"
	"time"
)

// This file decides when a node that responds late is considered down.

// The gateway leaves a slow node only if another node responds this many times faster. If load makes all nodes slow, moving
// requests would only add to that load.
const slowNodeFactor = 4

// latency measures how late a node's results (heartbeats or probe responses) arrive.
type latency struct {
	// When the pending result is due. Nil between two probes.
	dueAt atomic.Pointer[time.Time]
	// How late the last result was, in nanoseconds.
	last atomic.Int64
}

// delay returns how late the last result was, or how overdue the pending result is, whichever is greater.
func (l *latency) delay() time.Duration {
	if dueAt := l.dueAt.Load(); dueAt != nil {
		return max(time.Since(*dueAt), time.Duration(l.last.Load()))
	}
	return time.Duration(l.last.Load())
}

// awaitHealth waits for a result that is due after `pause`. Once the node has been silent for probeTimeout, it keeps waiting
// only while no other node is much faster.
func (r *Relay) awaitHealth(n *node, results <-chan probeResult, pause time.Duration) (result probeResult, isOpen bool) {
	dueAt := time.Now().Add(pause)
	n.latency.dueAt.Store(&dueAt)
	defer func() {
		// Heartbeats that were held up arrive together. Only the first shows the delay.
		if late := time.Since(dueAt); late > -pause/2 {
			n.latency.last.Store(int64(late))
		}
		n.latency.dueAt.Store(nil)
	}()
	silent := probeResult{health: down, problem: errSilent.Error()}
	for wait := pause + r.limits.probeTimeout; ; {
		select {
		case result, isOpen = <-results:
			return result, isOpen
		case <-time.After(wait):
		}
		wait = r.limits.probeInterval
		silence := n.silence(time.Since(dueAt))
		switch hasOthers, areFaster := r.compareLatency(n, silence); {
		case silence >= r.limits.slowProbeTimeout || time.Since(dueAt) >= r.limits.responseTimeout:
			return silent, true
		case silence < r.limits.probeTimeout:
			// The link or the gateway is busy: the result is queued behind other data.
			wait = min(wait, r.limits.probeTimeout-silence)
		case areFaster:
			return silent, true
		case !hasOthers:
			// No other node is usable, so marking this node as down evicts no request. A late result is still accepted.
			r.setState(n, silent)
		}
	}
}

// compareLatency tells whether other nodes are usable, and whether one of them is much faster than this one.
func (r *Relay) compareLatency(n *node, delay time.Duration) (hasOthers, areFaster bool) {
	for _, other := range r.nodes() {
		if other != n && other.state.Load().health >= stale {
			hasOthers, areFaster = true, areFaster || other.latency.delay()*slowNodeFactor < delay
		}
	}
	return hasOthers, areFaster
}
