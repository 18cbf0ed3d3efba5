package relay

import (
	"sync/atomic"
	"time"
)

// The gateway leaves a slow node only if another answers this many times faster. If load makes all nodes slow, moving requests
// would only add to that load.
const slowNodeFactor = 4

// probeLatency measures how long a node takes to answer probes, the gateway's health checks.
type probeLatency struct {
	// When the running probe was sent. Nil between two probes.
	sentAt atomic.Pointer[time.Time]
	// The duration of the last probe, in nanoseconds.
	last atomic.Int64
}

func (p *probeLatency) begin() {
	p.sentAt.Store(new(time.Now()))
}

func (p *probeLatency) end() {
	p.last.Store(int64(time.Since(*p.sentAt.Load())))
	p.sentAt.Store(nil)
}

// delay is the duration of the last probe, or the age of the running probe if that is longer.
func (p *probeLatency) delay() time.Duration {
	if sentAt := p.sentAt.Load(); sentAt != nil {
		return max(time.Since(*sentAt), time.Duration(p.last.Load()))
	}
	return time.Duration(p.last.Load())
}

// compareLatency tells whether other nodes are usable, and whether one of them is much faster than this one.
func (r *Relay) compareLatency(n *node) (hasOthers, areFaster bool) {
	delay := n.probeLatency.delay()
	for _, other := range r.nodes() {
		if other != n && other.state.Load().health >= stale {
			hasOthers, areFaster = true, areFaster || other.probeLatency.delay()*slowNodeFactor < delay
		}
	}
	return hasOthers, areFaster
}
