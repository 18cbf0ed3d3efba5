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
	// A slow node must be fast for minRecovery. It may be fast only because its guests have left, so that time doubles whenever
	// the node becomes slow again within relapseWindow.
	minRecovery, maxRecovery = 10 * time.Second, 160 * time.Second
	relapseWindow            = 5 * time.Minute
	// Recovery takes this many times longer while the delay is above half of the threshold.
	marginalRecoveryFactor = 6
	// One observation counts for at most this long, so that a pause of the node or of the gateway proves nothing.
	maxObservation = 1500 * time.Millisecond
)

// baselineOf returns the delay with which a node is compared, given its own and those of the other current nodes. Among three or
// more nodes it is the second lowest. So the guests never crowd onto one of them, such as the leader, whose barriers are cheapest.
func baselineOf(own time.Duration, others []time.Duration) time.Duration {
	all := append([]time.Duration{own}, others...)
	slices.Sort(all)
	if len(all) >= 3 {
		return all[1]
	}
	return all[0]
}

// slowness is the verdict on one node.
type slowness struct {
	isSlow bool
	// For how long the observations have contradicted isSlow.
	evidence time.Duration
	// The evidence that a slow node needs.
	recovery                time.Duration
	observedAt, recoveredAt time.Time
	// The latest delays, newest first. They span more than slowAfter.
	recent [7]time.Duration
	// Whether the node was stale at the last observation, and whether it has returned from that since it was last fast.
	wasStale, hasReturned bool
}

// after returns the verdict after one more observation.
func (s slowness) after(now time.Time, delay, baseline time.Duration, isStale bool) slowness {
	elapsed := min(now.Sub(s.observedAt), maxObservation)
	threshold := max(baseline*slowNodeFactor, baseline+slowMargin)
	isReturning := s.wasStale && !isStale
	s.observedAt, s.wasStale = now, isStale
	copy(s.recent[1:], s.recent[:])
	s.recent[0] = delay
	switch {
	case s.isSlow && (delay >= threshold || isStale):
		s.evidence = 0
	case s.isSlow && delay > threshold/2:
		s.evidence += elapsed / marginalRecoveryFactor
	case s.isSlow:
		s.evidence += elapsed
	case isReturning && !s.hasReturned:
		// A node still reports the barriers of an outage just after it. This excuses the node only once, because a very slow
		// disk makes it alternate between stale and current.
		s.evidence, s.hasReturned = 0, true
	case isReturning && delay >= threshold:
		// The node has been stale twice without being fast in between.
		s.evidence = slowAfter
	case slices.Min(s.recent[:]) >= threshold && !s.hasReturned:
		// The delay has already outlasted a stall, and the other nodes have just become fast, as when a slow leader is replaced.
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
