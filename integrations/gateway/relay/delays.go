package relay

import (
	"context"
	"math/rand/v2"
	"time"
)

// This file measures each node's delay: the barrier time that the node reports, plus the gateway's round trip to it.

// A steady round-trip time is measured once in this many intervals. A node with many gateways requests an extra pause, so
// up to 1,000 gateways together send it about 50 of these requests per second.
const steadyRoundTripIntervals = 4

// measureRoundTrips times status requests until the context ends. Heartbeats can't show a constant delay, and the kernel's
// estimate covers only the path to the first TCP proxy.
func (r *Relay) measureRoundTrips(ctx context.Context, n *node) {
	var previous time.Duration
	isSteady, seenRequests := false, int64(0)
	for wait := r.limits.roundTripInterval; ; {
		select {
		case <-ctx.Done():
			return
		// The wait is random, so that the requests don't fall into step with a periodic fault.
		case <-time.After(wait*3/4 + rand.N(wait/2)):
		}
		r.mutex.Lock()
		status, isSlow := n.lastProbe.status, n.slowness.isSlow
		r.mutex.Unlock()
		if wait = r.limits.roundTripInterval; status == nil || n.state.Load().health < stale {
			continue
		}
		// An idle gateway sends no requests, to keep load off the nodes, unless it has to detect that a slow node has recovered.
		requests := r.shortRequests.Load()
		if isSteady && !isSlow && requests == seenRequests {
			continue
		}
		seenRequests = requests
		wait += min(time.Duration(status.RestMs)*time.Millisecond, r.limits.maxExtraPause)
		began := time.Now()
		if _, _, err := r.queryStatus(ctx, n, statusRequest(nil, nil), r.limits.slowProbeTimeout); err != nil {
			continue
		}
		latest := time.Since(began)
		r.mutex.Lock()
		// A rise applies only once a second measurement has confirmed it.
		n.roundTrip = min(previous, latest)
		r.mutex.Unlock()
		if isSteady = previous > 0 && (latest-previous).Abs() < slowMargin/2; isSteady {
			wait *= steadyRoundTripIntervals
		}
		previous = latest
	}
}

// delay returns 0 if the delay is unknown. The caller must hold Relay.mutex.
func (n *node) delay() time.Duration {
	if status := n.lastProbe.status; status != nil && n.roundTrip > 0 {
		return time.Duration(*status.BarrierMs)*time.Millisecond + n.roundTrip
	}
	return 0
}

// observeDelay updates whether the node is considered slow, after a probe or a heartbeat. The caller must hold Relay.mutex.
func (r *Relay) observeDelay(n *node) {
	if n.lastProbe.status == nil || n.state.Load().health == unused {
		return
	}
	delay, wasSlow := n.delay(), n.slowness.isSlow
	var others []time.Duration
	for _, other := range r.nodes() {
		state := other.state.Load()
		if other == n || state.health != current || state.delay == 0 {
			continue
		}
		// An idle node must not make the nodes that have taken its guests look slow. Otherwise the gateway would mark every node of
		// a busy cluster, and add to the load by sending all long polls again.
		if !wasSlow && other.slowness.mayBeIdle() {
			others = append(others, max(state.delay, delay))
		} else {
			others = append(others, state.delay)
		}
	}
	baseline := baselineOf(delay, others)
	n.slowness = n.slowness.after(r.now(), delay, baseline, n.lastProbe.health != current)
	if n.slowness.isSlow && !wasSlow {
		r.log.Warn("a node is slow, so guests use other nodes first", "node", n.url, "delay", delay.Round(time.Millisecond),
			"round_trip", n.roundTrip.Round(time.Millisecond), "baseline", baseline.Round(time.Millisecond))
	} else if wasSlow && !n.slowness.isSlow {
		r.log.Info("a node is no longer slow", "node", n.url, "delay", delay.Round(time.Millisecond))
	}
}
