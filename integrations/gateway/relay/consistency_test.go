package relay

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// at responds with its version.
func at(version int, headers ...string) http.HandlerFunc {
	return confirmed(200, fmt.Sprintf("v%d.", version), append(headers, versionHeader, fmt.Sprint(version))...)
}

func staleAt(version int, headers ...string) http.HandlerFunc {
	return at(version, append(headers, staleHeader, "true")...)
}

func withBarrier(local, linearizable http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("consistency") == "linearizable" {
			linearizable(w, r)
		} else {
			local(w, r)
		}
	}
}

var failedBarrier = confirmed(503, "no quorum", versionHeader, "3")

// guestAt8 returns a guest that has got version 8 from the first of two current nodes.
func guestAt8(t *testing.T, headers ...string) (a, b *fakeNode, g guest) {
	a, b, r := twoNodes(t)
	g = openGuest(t, r, web)
	g.sees(nodeState{health: current, isTrusted: true}, nodeState{health: current, isTrusted: true})
	a.onGuest(at(8, headers...))
	g.send(get("/")).expect(200, "v8.")
	return a, b, g
}

func (g guest) sees(states ...nodeState) {
	for i, state := range states {
		g.relay.configured[i].state.Store(&state)
	}
}

func (c call) expectMark(text, mark string) {
	c.t.Helper()
	equal(c.t, c.expect(200, text).Header.Get(staleHeader), mark)
}

func TestANICGetsNothingOlderWhileANodeHasItsVersion(t *testing.T) {
	for _, sent := range []string{get("/"), get("/latest/user-data"), get("/?wait=true"), get("/?wait=true&prev_version=2")} {
		a, b, g := guestAt8(t)
		a.onGuest(at(3))
		b.onGuest(at(8))
		g.send(sent).expectMark("v8.", "")
		b.crash()
		a.onGuest(withBarrier(at(3), at(9)))
		g.send(sent).expectMark("v9.", "")
	}
}

func TestTheHighWaterMarkOutlivesThePortAndIsNotSharedByTenants(t *testing.T) {
	a, b, g := guestAt8(t)
	g.Close()
	a.onGuest(at(3))
	b.onGuest(at(8))
	openGuest(t, g.relay, web).send(get("/")).expect(200, "v8.")
	openGuest(t, g.relay, NIC{MAC: web.MAC, Network: "red"}).send(get("/")).expect(200, "v3.")
	for n := range maxIdleMarks + 5 {
		_, release := g.relay.marks.acquire(fmt.Sprint(n))
		release()
	}
	equal(t, len(g.relay.marks.byNIC), maxIdleMarks+2)
}

func TestTheGatewayFallsBackToTheNewestState(t *testing.T) {
	a, b, g := guestAt8(t)
	a.onGuest(staleAt(3))
	b.onGuest(withBarrier(at(5), failedBarrier))
	g.send(get("/")).expectMark("v5.", "true")
	g.send(get("/", "X-Metad-Stale: refuse")).expect(503, "no quorum")
	g.send(get("/", `If-None-Match: "6"`)).expect(503, "no quorum")
	for _, value := range []string{"1", strings.Repeat("1", 2*maxBufferedBytes)} {
		envelope := `{"version":5,"stale":%s,"value":"` + value + `"}`
		b.onGuest(withBarrier(confirmed(200, fmt.Sprintf(envelope, "false"), versionHeader, "5", "X-Metad-Envelope", "true", "ETag", `"5.json"`), failedBarrier))
		marked := g.send(get("/")).expect(200, fmt.Sprintf(envelope, "true ")).Header
		equal(t, marked.Get(staleHeader), "true")
		equal(t, marked.Get("ETag"), `"05.json"`)
		g.send(get("/", `If-None-Match: "06.json"`)).expect(503, "no quorum")
	}
	a.onGuest(withBarrier(at(6), hang))
	b.onGuest(hang)
	g.relay.limits.fallbackTimeout = 20 * time.Millisecond
	g.send(get("/")).expectMark("v6.", "true")
	equal(t, g.relay.metrics.belowMark.Load(), 4)
}

func TestGivingWayServesNoEarlierHost(t *testing.T) {
	for name, c := range map[string]struct{ now, before []string }{
		"another name":  {[]string{hostHeader, "blue"}, []string{hostHeader, "red"}},
		"the same name": {[]string{hostHeader, "web", sinceHeader, "6"}, []string{hostHeader, "web"}},
		"a removed one": {nil, []string{hostHeader, "red"}},
		"none":          {[]string{hostHeader, "blue"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			a, b, g := guestAt8(t, c.now...)
			a.crash()
			b.onGuest(staleAt(5, c.before...))
			g.send(get("/")).expect(503, unavailable)
			contains(t, g.Last().Problem, "has only version 5")
			b.onGuest(staleAt(6, c.now...))
			g.send(get("/")).expectMark("v6.", "true")
		})
	}
}

func TestWithoutAQuorumTheNewestTrustedNodeServes(t *testing.T) {
	a, b, r := twoNodes(t)
	b.onGuest(staleAt(8))
	for i, first := range []nodeState{{health: stale, isTrusted: true, version: 3}, {health: current, isTrusted: true, version: 3}, {health: current}} {
		g := openGuest(t, r, NIC{MAC: web.MAC, Network: fmt.Sprint(i)})
		a.onGuest(staleAt([]int{3, 3, 999}[i]))
		g.sees(first, nodeState{health: stale, isTrusted: true, version: 8})
		g.send(get("/")).expect(200, "v8.")
	}
}

func TestOnlyTheBarrierOfATrustedNodeLowersAHighWaterMark(t *testing.T) {
	a, b, g := guestAt8(t)
	g.sees(nodeState{health: down, isTrusted: true}, nodeState{health: current})
	b.onGuest(at(3))
	g.send(get("/")).expectMark("v3.", "true")
	b.onGuest(at(999, hostHeader, "invented", sinceHeader, "999"))
	g.send(get("/")).expect(200, "v999.")
	g.sees(nodeState{health: current, isTrusted: true})
	g.send(get("/")).expectMark("v8.", "")
	before := len(a.requests())
	g.send(get("/")).expectMark("v8.", "")
	equal(t, len(a.requests()), before+1)
}

func TestAStaleInvitedLearnerGainsNothingByItsOwnHighWaterMark(t *testing.T) {
	a, b, g := guestAt8(t)
	g.sees(nodeState{health: stale, isTrusted: true}, nodeState{health: current})
	b.onGuest(at(999))
	g.send(get("/")).expect(200, "v999.")
	a.onGuest(staleAt(8))
	b.onGuest(staleAt(999))
	g.send(get("/")).expectMark("v8.", "true")
}

func TestARestoreThatIsTakenBackLocksNoGuestOut(t *testing.T) {
	a, b, g := guestAt8(t, hostHeader, "blue")
	g.sees(nodeState{health: unused}, nodeState{health: current, cluster: "restored"})
	b.onGuest(at(999, hostHeader, "red"))
	g.send(get("/")).expect(200, "v999.")
	g.sees(nodeState{health: stale}, nodeState{health: unused})
	a.onGuest(staleAt(8, hostHeader, "blue"))
	g.send(get("/")).expect(200, "v8.")
	a.onGuest(staleAt(3, hostHeader, "red"))
	g.send(get("/")).expect(503, unavailable)
}

func TestALongPollKeepsItsVersionWhenNoNodeResponds(t *testing.T) {
	for _, sent := range []string{get("/?wait=true&prev_version=12"), get("/?wait=true&pre_version=12"), get("/?wait=true", `If-None-Match: "12.json"`)} {
		a, b, g := guestAt8(t)
		b.crash()
		// The cluster has no such version.
		g.send(sent).expectMark("v8.", "")
		a.crash()
		equal(t, g.send(sent).expect(503, unavailable).Header.Get(versionHeader), "12")
	}
}

func TestALongPollWithoutAVersionResumesInTheSameCluster(t *testing.T) {
	a, b, g := guestAt8(t)
	a.onGuest(hang)
	poll := g.send(get("/?wait=true&prev_version="))
	until(t, "the poll", func() bool { return len(a.requests()) == 2 })
	a.onGuest(at(9))
	g.send(get("/other")).expect(200, "v9.")
	b.onGuest(at(9))
	g.relay.configured[0].evict()
	poll.expect(200, "v9.")
	equal(t, b.requests()[0].URL.Query().Get("prev_version"), "8")

	a.onGuest(reset)
	g.relay.configured[1].state.Store(&nodeState{health: current, cluster: "restored"})
	g.send(get("/?wait=true")).expect(503, unavailable)
}

func TestAnEventRaisesTheHighWaterMark(t *testing.T) {
	a, b, g := guestAt8(t)
	events := make(chan string)
	a.onGuest(stream(events))
	body := g.send(get("/", "Accept: text/event-stream")).head().Body
	for _, piece := range []string{"event: state\nid: 1", "2\ndata: \"\\nid: 99\\n\"\n\n"} {
		events <- piece
		io.ReadFull(body, make([]byte, len(piece)))
	}
	a.onGuest(at(11))
	b.onGuest(at(12))
	g.send(get("/")).expect(200, "v12.")
	equal(t, len(b.requests()), 1)
	// The event may have shown the NIC's first host.
	b.crash()
	a.onGuest(staleAt(11))
	g.send(get("/")).expect(503, unavailable)
}

func TestAnAnswerWithoutABarrierLowersNoHighWaterMark(t *testing.T) {
	for target, headers := range map[string][]string{"//favicon%2Eico": {hostHeader, "web"}, "/of-another-vm": nil} {
		a, b, g := guestAt8(t, hostHeader, "web")
		b.crash()
		a.onGuest(confirmed(404, "", append(headers, versionHeader, "3")...))
		g.send(get(target)).head()
		a.onGuest(withBarrier(at(3, hostHeader, "web"), at(8, hostHeader, "web")))
		g.send(get("/")).expectMark("v8.", "")
	}
}
