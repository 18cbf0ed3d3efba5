package relay

import (
	"slices"
	"time"
)

// This file decides whether a node is slow. It reads no clock and does no I/O; delays.go supplies the measurements.

const (
	// A node is slow if its delay is slowNodeFactor times the baseline, and at least slowMargin above it, for slowAfter.
	slowMargin = 50 * time.Millisecond
	slowAfter  = 5 * time.Second
	// A slow node must stay fast for minRecovery before it is used again. It may be fast only because its guests have left, so
	// the required time doubles whenever the node becomes slow again within relapseWindow.
	minRecovery, maxRecovery = 10 * time.Second, 160 * time.Second
	relapseWindow            = 5 * time.Minute
	// Recovery takes this many times longer while the delay is above half of the threshold.
	marginalRecoveryFactor = 6
	// One observation contributes at most this much time, so that a single pause of the node or the gateway cannot change the
	// result.
	maxObservation = 1500 * time.Millisecond
)

// baselineOf returns the delay with which a node is compared, given the delays of that node and of the other current nodes.
// With three or more nodes, the baseline is the second lowest delay. Guests therefore never crowd onto a single node, such as
// the leader, whose read barriers are the fastest.
func baselineOf(own time.Duration, others []time.Duration) time.Duration {
	all := append([]time.Duration{own}, others...)
	slices.Sort(all)
	if len(all) >= 3 {
		return all[1]
	}
	return all[0]
}

// slowness tracks whether one node is considered slow.
type slowness struct {
	isSlow bool
	// For how long the observations have contradicted isSlow.
	evidence time.Duration
	// How much `evidence` a slow node needs before it is considered fast again.
	recovery                time.Duration
	observedAt, recoveredAt time.Time
	// The latest delays, newest first. They span more than slowAfter.
	recent [7]time.Duration
	// The latest delay that reached the threshold.
	lastSlowDelay time.Duration
	// wasStale tells whether the node was stale at the last observation. hasReturned tells whether the node has gone from stale
	// to current since it was last fast.
	wasStale, hasReturned bool
}

// mayBeIdle tells whether the node is marked as slow and its delay is less than half of lastSlowDelay, perhaps because
// its guests have left. This is false for a distant node, whose delay stays the same.
func (s slowness) mayBeIdle() bool {
	return s.isSlow && s.recent[0] < s.lastSlowDelay/2
}

// after returns the state after one more observation.
func (s slowness) after(now time.Time, delay, baseline time.Duration, isStale bool) slowness {
	elapsed := min(now.Sub(s.observedAt), maxObservation)
	threshold := max(baseline*slowNodeFactor, baseline+slowMargin)
	isReturning := s.wasStale && !isStale
	s.observedAt, s.wasStale = now, isStale
	copy(s.recent[1:], s.recent[:])
	s.recent[0] = delay
	if delay >= threshold {
		s.lastSlowDelay = delay
	}
	switch {
	case s.isSlow && (delay >= threshold || isStale):
		s.evidence = 0
	case s.isSlow && delay > threshold/2:
		s.evidence += elapsed / marginalRecoveryFactor
	case s.isSlow:
		s.evidence += elapsed
	case isReturning && !s.hasReturned:
		// Just after an outage, a node still reports the long barrier times of that outage. Ignore them only once, because a very
		// slow disk makes a node alternate between stale and current.
		s.evidence, s.hasReturned = 0, true
	case isReturning && delay >= threshold:
		// The node has been stale twice without being fast in between.
		s.evidence = slowAfter
	case slices.Min(s.recent[:]) >= threshold && !s.hasReturned:
		// The delay has already lasted too long to be a brief stall, and the other nodes have just become fast, for example
		// because a slow leader was replaced. Accumulate the evidence twice as fast.
		s.evidence = min(s.evidence+2*elapsed, slowAfter)
	case delay >= threshold:
		s.evidence = min(s.evidence+elapsed, slowAfter)
	default:
		s.evidence = max(s.evidence-elapsed, 0)
		s.hasReturned = s.hasReturned && s.evidence > 0
	}
	if s.isSlow && s.evidence >= s.recovery {
		s.isSlow, s.evidence, s.recoveredAt = false, 0, now
	} else if !s.isSlow && !isStale && s.evidence >= slowAfter {
		s.isSlow, s.evidence, s.recovery = true, 0, min(2*s.recovery, maxRecovery)
		if now.Sub(s.recoveredAt) > relapseWindow {
			s.recovery = minRecovery
		}
	}
	return s
}
