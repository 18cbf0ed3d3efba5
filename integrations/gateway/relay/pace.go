package relay

import (
	"sync/atomic"
	"time"
)

// A slow node is left only for one that answers this many times faster. Under a load that makes all nodes slow, moving
// requests would only add to it.
const paceFactor = 4

// pace is how long the probes of a node take.
type pace struct {
	// Nil between two probes.
	askedAt atomic.Pointer[time.Time]
	last    atomic.Int64
}

func (p *pace) begin() {
	p.askedAt.Store(new(time.Now()))
}

func (p *pace) end() {
	p.last.Store(int64(time.Since(*p.askedAt.Load())))
	p.askedAt.Store(nil)
}

// delay is the duration of the last probe, or the age of the running probe if that is longer.
func (p *pace) delay() time.Duration {
	if askedAt := p.askedAt.Load(); askedAt != nil {
		return max(time.Since(*askedAt), time.Duration(p.last.Load()))
	}
	return time.Duration(p.last.Load())
}

// rivalsOf tells whether other nodes are usable, and whether one of them is much faster than this one.
func (r *Relay) rivalsOf(n *node) (exist, areFaster bool) {
	delay := n.pace.delay()
	for _, other := range r.nodes() {
		if other != n && other.state.Load().health >= stale {
			exist, areFaster = true, areFaster || other.pace.delay()*paceFactor < delay
		}
	}
	return exist, areFaster
}
