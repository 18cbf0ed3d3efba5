package relay

import (
	"io"
	"net/http"
	"testing"
	"time"
)

var db = NIC{MAC: "52:54:00:00:00:14", Network: "lan"}

func TestAGuestsConnectionsLeaveRoomForOthers(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.connections, r.limits.reservedConnections, r.limits.sharedConnections = 4, 1, 4
	// fill opens the connections that a guest may have, and sees that it gets no more.
	fill := func(g guest, count int) {
		for range count {
			g.send(get("/")).expect(200, "a")
		}
		g.send("").expect(429, tooManyConnections.text)
	}
	first := openGuest(t, r, web)
	fill(first, 4)
	second := openGuest(t, r, db)
	fill(second, 2)
	fill(openGuest(t, r, NIC{MAC: web.MAC, Network: "red"}), 1)
	first.Close()
	until(t, "the end of its connections", func() bool { return r.metrics.connections.Load() == 3 })
	fill(second, 2)
}

func TestAGuestsRateLeavesOthersAlone(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.ratePerSecond, r.limits.burst = 0, handshakeCost+3
	c := openGuest(t, r, web).send("")
	for range 3 {
		c.send(get("/"))
		c.expect(200, "a")
	}
	c.send(get("/"))
	equal(t, c.expect(429, tooManyRequests.text).Header.Get("Retry-After"), "1")
	openGuest(t, r, db).send(get("/")).expect(200, "a")
}

func TestABucketRefillsUpToItsBurst(t *testing.T) {
	l := &limits{ratePerSecond: 0.001, burst: 2}
	b := bucket{used: 2, at: time.Now().Add(-24 * time.Hour)}
	equal(t, [3]bool{b.take(l), b.take(l), b.take(l)}, [3]bool{true, true, false})
}

func TestASlowSenderIsCutOffBeforeItReachesANode(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.requestTimeout = 10 * time.Millisecond
	g := openGuest(t, r, web)
	for _, part := range []string{"", "GET / HTTP/1.1\nHost: a\n", report[:len(report)-1]} {
		c := g.send(part)
		// It may get a refusal first.
		if response, err := http.ReadResponse(c.reader, nil); err == nil {
			equal(t, response.StatusCode, 400)
			io.ReadAll(response.Body)
		}
		c.expectEnd()
	}
	equal(t, len(n.requests()), 0)
}

func TestAGuestThatDoesNotReadIsCutOff(t *testing.T) {
	n := startNode(t, "a", protocol)
	n.onGuest(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(nicHeader, web.String())
		for piece := make([]byte, 1<<16); ; {
			if _, err := w.Write(piece); err != nil {
				return
			}
		}
	})
	r := newRelay(t, n)
	r.limits.writeTimeout = 20 * time.Millisecond
	openGuest(t, r, web).send(get("/"))
	until(t, "the request", func() bool { return len(n.requests()) == 1 })
	n.untilOpen(t, 0)
	until(t, "no connection", func() bool { return r.metrics.connections.Load() == 0 })
}
