package relay

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Far more than a round trip takes on a loaded machine.
const usualBarrier, slowBarrier = time.Minute, time.Hour

func withBarrierTime(barrier time.Duration) http.HandlerFunc {
	return plain(200, fmt.Sprintf(`{"name":"hv1","current":true,"barrierMs":%d}`, barrier.Milliseconds()))
}

// measuredNodes runs a relay that prefers `a`, and for which a second passes with each probe.
func measuredNodes(t *testing.T) (a, b *fakeNode, g guest) {
	a, b, r := twoNodes(t)
	now := time.Now()
	r.now = func() time.Time {
		now = now.Add(time.Second)
		return now
	}
	r.configured[0].isPreferred, r.limits.roundTripInterval = true, r.limits.probeInterval
	a.onProbe(withBarrierTime(usualBarrier))
	b.onProbe(withBarrierTime(usualBarrier))
	run(t, r)
	untilStates(t, r, "current", "current")
	return a, b, openGuest(t, r, web)
}

func (g guest) untilSlow(isSlow bool) {
	g.t.Helper()
	until(g.t, "the verdict", func() bool { return g.relay.configured[0].state.Load().isSlow == isSlow })
}

func TestGuestsLeaveASlowNodeAndReturn(t *testing.T) {
	a, b, g := measuredNodes(t)
	a.onProbe(withBarrierTime(slowBarrier))
	g.untilSlow(true)
	g.send(get("/")).expect(200, "b")
	contains(t, g.relay.Nodes()[0].Problem, "marked as slow")
	var metrics strings.Builder
	g.relay.WriteMetrics(&metrics)
	contains(t, metrics.String(), fmt.Sprintf("node_slow{node=%q} 1", a.URL))
	contains(t, metrics.String(), fmt.Sprintf("node_delay_seconds{node=%q} 36", a.URL))

	b.onGuest(failedBarrier)
	g.send(get("/")).expect(200, "a")

	b.onGuest(confirmed(200, "b"))
	a.onProbe(withBarrierTime(usualBarrier))
	g.untilSlow(false)
	g.send(get("/")).expect(200, "a")
}

func TestTheRoundTripIsPartOfTheDelay(t *testing.T) {
	a, _, g := measuredNodes(t)
	a.onProbe(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(100 * time.Millisecond)
		withBarrierTime(usualBarrier)(w, r)
	})
	until(t, "the delay", func() bool {
		c := g.send(get("/"))
		defer c.Close()
		c.head()
		return g.relay.configured[0].state.Load().delay >= usualBarrier+100*time.Millisecond
	})
}

func TestAnIdleGatewayStopsMeasuringRoundTrips(t *testing.T) {
	n := startNode(t, "a", protocol)
	h, r := giveHeart(n), newRelay(t, n)
	r.limits.roundTripInterval = r.limits.probeInterval
	run(t, r)
	var probes int64
	until(t, "the end of the probes", func() bool {
		probes = h.probes.Load()
		time.Sleep(40 * r.limits.probeInterval)
		return probes >= 3 && h.probes.Load() == probes
	})
	openGuest(t, r, web).send(get("/")).expect(200, "a")
	until(t, "another probe", func() bool { return h.probes.Load() > probes })
}

func TestOnlyLongPollsThatCanContinueLeaveASlowNode(t *testing.T) {
	a, b, g := measuredNodes(t)
	change := make(chan struct{})
	a.onGuest(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-change:
			at(8)(w, r)
		case <-r.Context().Done():
		}
	})
	b.onGuest(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/declined" {
			failedBarrier(w, r)
		} else {
			at(7)(w, r)
		}
	})
	moved, declined := g.send(get("/?wait=true&prev_version=2")), g.send(get("/declined?wait=true&prev_version=2"))
	unversioned := g.send(get("/?wait=true"))
	a.untilOpen(t, 3)
	a.onProbe(withBarrierTime(slowBarrier))
	moved.expect(200, "v7.")
	until(t, "the return of the declined poll", func() bool { return len(a.requests()) == 4 })
	close(change)
	declined.expect(200, "v8.")
	unversioned.expect(200, "v8.")
	equal(t, len(b.requests()), 2)
}

func TestAStreamLeavesASlowNodeBetweenEvents(t *testing.T) {
	a, _, g := measuredNodes(t)
	events := make(chan string)
	a.onGuest(stream(events))
	response := g.send(get("/", "Accept: text/event-stream")).head()
	a.onProbe(withBarrierTime(slowBarrier))
	g.untilSlow(true)
	events <- "data: 1\n\n"
	body, err := io.ReadAll(response.Body)
	equal(t, string(body), "data: 1\n\n")
	equal(t, err, nil)
}
