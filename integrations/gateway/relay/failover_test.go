package relay

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	longPoll    = "/self?wait=true&prev_version=7"
	unavailable = "the metadata service is unavailable"
)

func twoNodes(t *testing.T) (a, b *fakeNode, r *Relay) {
	nodes := startNodes(t, "a", "b")
	return nodes[0], nodes[1], newRelay(t, nodes...)
}

var (
	unknownKey = plain(401, "unknown key\n")
	staleData  = confirmed(200, "old", "X-Metad-Stale", "true")
	breaksOff  = confirmed(200, "half", "Content-Length", "8")
)

// In each case the node has passed its last probe.
func TestARequestGoesOnUnlessThatCouldHarm(t *testing.T) {
	for name, c := range map[string]struct {
		first http.HandlerFunc
		// The beginning of the body for a read, a report, and a long poll without a version.
		read, report, blindPoll string
	}{
		"down":                 {nil, "b", "b", "b"},
		"wiped":                {unknownKey, "b", "b", "b"},
		"outside of the scope": {plain(403, "no"), "b", "b", "b"},
		"full":                 {plain(503, "too many connections"), "b", "b", "b"},
		"quarantined":          {reset, "b", unavailable, unavailable},
		"crashes in the body":  {breaksOff, "b", unavailable, unavailable},
		"does not confirm":     {plain(200, "the hypervisor's data"), "b", unavailable, unavailable},
		"confirms another NIC": {plain(200, "other", nicHeader, web.MAC+"@red"), "b", unavailable, unavailable},
		"unavailable":          {confirmed(503, "busy"), "b", "b", "busy"},
		"stale":                {staleData, "b", "old", "old"},
		"unregistered":         {confirmed(503, "early", "X-Metad-Unregistered", "true"), "early", "early", "early"},
		"no session token":     {confirmed(401, "token"), "token", "token", "token"},
		"limits the guest":     {confirmed(429, "slow"), "slow", "slow", "slow"},
		"unknown outcome":      {confirmed(504, "perhaps"), "perhaps", "perhaps", "perhaps"},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := startNode(t, "a", protocol), startNode(t, "b", protocol)
			r := newRelay(t, a, b)
			r.Check(t.Context())
			if a.onGuest(c.first); c.first == nil {
				a.crash()
				// Until the relay notices, a report may have arrived.
				until(t, "a closed connection", func() bool { return r.configured[0].closeIdle(never) == 0 })
			}
			g := openGuest(t, r, web)
			for sent, want := range map[string]string{get("/"): c.read, report: c.report, get("/?wait=true"): c.blindPoll} {
				before := len(b.requests())
				body, _ := io.ReadAll(g.send(sent).head().Body)
				if !strings.HasPrefix(string(body), want) || (len(b.requests()) > before) != (want == "b") {
					t.Errorf("%q: got %q, want %q", sent, body, want)
				}
			}
		})
	}
}

func TestProbesKeepRequestsFromAnUnfitNode(t *testing.T) {
	for state, probe := range map[string]http.HandlerFunc{
		"down": reset, "refusing": unknownKey, "stale": status(false),
		"draining": plain(200, `{"name":"hv1","barrierMs":0,"current":false}`, drainingHeader, "1"),
	} {
		t.Run(state, func(t *testing.T) {
			a, _, r := twoNodes(t)
			a.onProbe(probe)
			run(t, r)
			untilStates(t, r, state, "current")
			g := openGuest(t, r, web)
			g.send(report).expect(200, "b")
			a.onProbe(status(true))
			untilStates(t, r, "current", "current")
			g.send(report).expect(200, "a")
		})
	}
}

func TestANodeWithoutTheProtocolGetsNoRequest(t *testing.T) {
	// One refuses the protocol, and one ignores it.
	nodes := []*fakeNode{startNode(t, "a", "metad-gateway/1"), startNode(t, "b")}
	r := newRelay(t, nodes...)
	g := openGuest(t, r, web)
	equal(t, g.send(get("/")).expect(503, unavailable).Header.Get("Retry-After"), "1")
	for i, state := range r.Check(t.Context()) {
		equal(t, state, NodeState{nodes[i].URL, "refusing", errNoGateways.Error()})
		equal(t, len(nodes[i].requests()), 0)
	}
}

func TestANodeThatIsTooOldGetsNoRequestUntilItsUpgrade(t *testing.T) {
	var log strings.Builder
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.log = slog.New(slog.NewTextHandler(&log, nil))
	n.onProbe(plain(200, `{"name":"hv1","current":true,"heartbeats":true}`))
	equal(t, r.Check(t.Context())[0], NodeState{n.URL, "unused", errTooOld.Error()})
	contains(t, log.String(), upgradeAdvice)
	contains(t, r.Warnings()[0], upgradeAdvice)

	// A failed probe does not show that the node was upgraded.
	n.onProbe(reset)
	r.Check(t.Context())
	g := openGuest(t, r, web)
	g.send(get("/")).expect(503, unavailable)
	equal(t, len(n.requests()), 0)

	n.onProbe(status(true))
	equal(t, r.Check(t.Context())[0].State, "current")
	g.send(get("/")).expect(200, "a")
}

func TestTheBestResponseIsRelayedIfNoneIsGood(t *testing.T) {
	nodes := startNodes(t, "a", "b", "c")
	r := newRelay(t, nodes...)
	r.Check(t.Context())
	g := openGuest(t, r, web)
	nodes[0].onAll(confirmed(503, "busy"))
	nodes[1].onGuest(staleData)
	nodes[2].onAll(unknownKey)
	equal(t, g.send(get("/")).expect(200, "old").Header.Get("X-Metad-Stale"), "true")
	nodes[1].crash()
	g.send(get("/")).expect(503, "busy")
	nodes[0].crash()
	g.send(get("/")).expect(503, unavailable)
	contains(t, g.Last().Problem, nodes[2].URL+": unknown key")
}

func TestAReasonThatNodesShareIsStatedOnce(t *testing.T) {
	a, b, r := twoNodes(t)
	a.onAll(unknownKey)
	b.onAll(unknownKey)
	g := openGuest(t, r, web)
	g.send(get("/")).expect(503, unavailable)
	equal(t, g.Last().Problem, min(a.URL, b.URL)+", "+max(a.URL, b.URL)+": unknown key")
}

func TestWithoutAQuorumOneStaleNodeIsAsked(t *testing.T) {
	a, b, r := twoNodes(t)
	for _, n := range []*fakeNode{a, b} {
		n.onProbe(status(false))
		n.onGuest(staleData)
	}
	r.Check(t.Context())
	openGuest(t, r, web).send(get("/")).expect(200, "old")
	equal(t, len(b.requests()), 0)
}

func TestALongPollMovesToAHealthierNode(t *testing.T) {
	for name, fail := range map[string]func(*fakeNode){
		"crash":   (*fakeNode).crash,
		"stale":   func(n *fakeNode) { n.onProbe(status(false)) },
		"refused": func(n *fakeNode) { n.onProbe(unknownKey) },
	} {
		t.Run(name, func(t *testing.T) {
			a, b, r := twoNodes(t)
			a.onGuest(hang)
			run(t, r)
			untilStates(t, r, "current", "current")
			g := openGuest(t, r, web)
			poll, tagged, blind := g.send(get(longPoll)), g.send(get("/?wait=true", `If-None-Match: "7"`)), g.send(get("/?wait=true"))
			a.untilOpen(t, 3)
			fail(a)
			poll.expect(200, "b")
			tagged.expect(200, "b")
			blind.expect(503, unavailable)
			equal(t, len(b.requests()), 2)
			a.untilOpen(t, 0)
		})
	}
}

func TestALongPollGoesBackToANodeThatHasRecovered(t *testing.T) {
	a, b, r := twoNodes(t)
	r.Check(t.Context())
	r.limits.probeTimeout = 0
	a.onGuest(reset)
	b.onGuest(hang)
	poll := openGuest(t, r, web).send(get(longPoll))
	b.untilOpen(t, 1)
	a.onGuest(confirmed(200, "a"))
	b.crash()
	poll.expect(200, "a")

	a.crash()
	r.Check(t.Context())
	openGuest(t, r, web).send(get(longPoll)).expect(503, unavailable)
}

func TestAnEvictedRequestGoesBackToANodeThatItHasLeft(t *testing.T) {
	a, b, r := twoNodes(t)
	r.Check(t.Context())
	a.onGuest(hang)
	b.onGuest(hang)
	poll := openGuest(t, r, web).send(get(longPoll))
	a.untilOpen(t, 1)
	r.configured[0].evict()
	b.untilOpen(t, 1)
	a.onGuest(confirmed(200, "a"))
	r.configured[1].evict()
	poll.expect(200, "a")
}

func TestRequestsLeaveAHungNode(t *testing.T) {
	a, _, r := twoNodes(t)
	a.onAll(hang)
	// On a loaded machine the healthy node misses this limit too, so it is not probed.
	r.setState(r.configured[0], probeResult{health: current})
	r.setState(r.configured[1], probeResult{health: current})
	r.limits.probeTimeout = 20 * time.Millisecond
	g := openGuest(t, r, web)
	read, poll := g.send(get("/")), g.send(get(longPoll))
	a.untilOpen(t, 2)
	go r.probeLoop(t.Context(), r.configured[0])
	read.expect(200, "b")
	poll.expect(200, "b")
	equal(t, r.Nodes()[0], NodeState{a.URL, "down", "does not respond"})
}

func TestRequestsStayIfNoNodeIsHealthier(t *testing.T) {
	a, b, r := twoNodes(t)
	change := make(chan struct{})
	a.onGuest(func(w http.ResponseWriter, r *http.Request) {
		<-change
		confirmed(200, "a")(w, r)
	})
	b.crash()
	run(t, r)
	untilStates(t, r, "current", "down")
	poll := openGuest(t, r, web).send(get(longPoll))
	a.untilOpen(t, 1)
	for state, probe := range map[string]http.HandlerFunc{"stale": status(false), "down": reset} {
		probed := make(chan struct{}, 1000)
		a.onProbe(func(w http.ResponseWriter, r *http.Request) {
			probed <- struct{}{}
			probe(w, r)
		})
		for range 4 {
			<-probed
		}
		untilStates(t, r, state, "down")
	}
	close(change)
	poll.expect(200, "a")
	equal(t, len(a.requests()), 1)
}

func TestAStreamEndsWhenItsNodeIsLeft(t *testing.T) {
	a, _, r := twoNodes(t)
	a.onGuest(stream(nil))
	run(t, r)
	untilStates(t, r, "current", "current")
	body := openGuest(t, r, web).send(get("/", "Accept: text/event-stream")).head().Body
	a.onProbe(status(false))
	_, err := io.ReadAll(body)
	equal(t, err, io.ErrUnexpectedEOF)
}

func TestALargeBodyThatBreaksOffIsNotPassedAsWhole(t *testing.T) {
	a, _, r := twoNodes(t)
	a.onGuest(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(nicHeader, web.String())
		w.Write(make([]byte, 100_000))
		reset(w, r)
	})
	_, err := io.ReadAll(openGuest(t, r, web).send(get("/")).head().Body)
	equal(t, err, io.ErrUnexpectedEOF)
}

func TestAGuestsFailuresDoNotMarkANode(t *testing.T) {
	a, _, r := twoNodes(t)
	r.Check(t.Context())
	a.onGuest(reset)
	openGuest(t, r, web).send(get("/")).expect(200, "b")
	equal(t, r.Nodes()[0].State, "current")
	var text strings.Builder
	r.WriteMetrics(&text)
	for _, line := range []string{
		`responses_total{code="200"} 1`, `refusals_total{reason="no_node"} 0`, "failovers_total 1", "guest_connections 1",
		fmt.Sprintf(`node_state{node=%q,state="current"} 1`, a.URL), fmt.Sprintf(`node_state{node=%q,state="down"} 0`, a.URL),
	} {
		contains(t, text.String(), "\nmetad_gateway_"+line+"\n")
	}
}

func TestANodeGetsItsRestUntilAGuestReads(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.maxExtraPause = never
	probes := make(chan bool, 100)
	n.onProbe(func(w http.ResponseWriter, r *http.Request) {
		probes <- true
		plain(200, `{"name":"hv1","barrierMs":0,"current":true,"restMs":60000}`)(w, r)
	})
	run(t, r)
	<-probes
	g := openGuest(t, r, web)
	for range 50 {
		g.send(get(longPoll)).expect(200, "a")
	}
	equal(t, len(probes), 0)
	g.send(get("/")).expect(200, "a")
	until(t, "a probe", func() bool { return len(probes) == 1 })
	r.SetCondition(Condition{})
	until(t, "a probe", func() bool { return len(probes) == 2 })
}
