package relay

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRequestsThatArriveTogetherShareOneHandshake(t *testing.T) {
	n := startNode(t, "a", protocol)
	n.onGuest(hang)
	r := newRelay(t, n)
	g := openGuest(t, r, web)
	for range 50 {
		g.send(get(longPoll))
	}
	n.untilOpen(t, 50)
	equal(t, r.metrics.handshakes.Load(), 1)
}

func TestAFullConnectionIsJoinedByASecondOneForAsLongAsNeeded(t *testing.T) {
	n := startNode(t, "a", protocol)
	n.onGuest(hang)
	r := newRelay(t, n)
	r.Check(t.Context())
	room := r.configured[0].conns[0].Available()
	r.limits.connections = int64(room) + 1
	g := openGuest(t, r, web)
	for range room {
		g.send(get(longPoll))
	}
	n.untilOpen(t, room)
	last := g.send(get(longPoll))
	n.untilOpen(t, room+1)
	equal(t, r.metrics.handshakes.Load(), 2)
	last.Close()
	until(t, "one connection", func() bool {
		r.Check(t.Context())
		r.configured[0].closeIdle(0)
		return len(r.configured[0].conns) == 1
	})
	n.untilOpen(t, room)
}

// rawNode completes handshakes. It hands over each connection at its first request, and sends nothing by itself.
func rawNode(t *testing.T, like *fakeNode) (*fakeNode, <-chan net.Conn) {
	listener, err := tls.Listen("tcp", "127.0.0.1:0", like.TLS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	asked := make(chan net.Conn, 10)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_, err = io.CopyN(io.Discard, conn, int64(len("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")))
			const headersFrame = 1
			for head := make([]byte, 9); err == nil && head[3] != headersFrame; {
				io.ReadFull(conn, head)
				_, err = io.CopyN(io.Discard, conn, int64(head[1])<<8|int64(head[2]))
			}
			asked <- conn
		}
	}()
	return &fakeNode{Server: &httptest.Server{URL: "https://" + listener.Addr().String(), TLS: like.TLS}}, asked
}

func TestARequestThatANodeHasNotReadGoesOn(t *testing.T) {
	b := startNode(t, "b", protocol)
	a, asked := rawNode(t, b)
	posted := openGuest(t, newRelay(t, a, b), web).send(report)
	conn := <-asked
	defer conn.Close()
	const settings, goAwayBeforeAnyStream = "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "\x00\x00\x08\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	io.WriteString(conn, settings+goAwayBeforeAnyStream)
	posted.expect(200, "b")
}

func TestAConnectionThatAnswersNoPingIsGivenUp(t *testing.T) {
	a, asked := rawNode(t, startNode(t, "b", protocol))
	r := newRelay(t, a)
	r.limits.pingTimeout = 50 * time.Millisecond
	g := openGuest(t, r, web)
	g.send(get(longPoll)).expect(503, unavailable)
	contains(t, g.Last().Problem, errSilent.Error())
	(<-asked).Close()
}

func TestGuestsOfALostNodeSpreadOverTheOthers(t *testing.T) {
	r, _ := New(Config{Key: configFor().Key, Nodes: []string{"https://a", "https://b", "https://c", "https://d"}})
	choices := func() (chosen []int) {
		for i := range 4000 {
			n, _ := r.healthiest(rankFor(NIC{MAC: fmt.Sprintf("52:54:00:00:%02x:%02x", i>>8, i&255), Network: "lan"}), nil)
			chosen = append(chosen, slices.Index(r.configured, n))
		}
		return chosen
	}
	before := choices()
	r.setState(r.configured[0], probeResult{health: down})
	gained := make([]int, 4)
	for i, now := range choices() {
		if now != before[i] {
			equal(t, before[i], 0)
			gained[now]++
		}
	}
	if slices.Min(gained[1:]) < 280 || slices.Max(gained) > 390 {
		t.Errorf("the nodes have gained %v", gained)
	}
}

func TestAStreamGoesBackBetweenTwoEvents(t *testing.T) {
	a, b, r := twoNodes(t)
	events := make(chan string)
	a.onProbe(reset)
	b.onGuest(stream(events))
	run(t, r)
	untilStates(t, r, "down", "current")
	body := openGuest(t, r, web).send(get("/", "Accept: text/event-stream")).head().Body
	pass := func(piece string) {
		events <- piece
		io.ReadFull(body, make([]byte, len(piece)))
	}
	pass("data: 1\n\n")
	pass("data: ")
	a.onProbe(status(true))
	untilStates(t, r, "current", "current")
	pass("2")
	events <- "\n\n"
	rest, err := io.ReadAll(body)
	equal(t, fmt.Sprint(string(rest), err), "\n\n<nil>")
}

func TestASlowNodeIsLeftOnlyForAFasterOne(t *testing.T) {
	a, b, r := twoNodes(t)
	a.onAll(hang)
	for _, n := range r.configured {
		r.setState(n, probeResult{health: current})
	}
	r.limits.probeTimeout = 20 * time.Millisecond
	poll := openGuest(t, r, web).send(get(longPoll))
	a.untilOpen(t, 1)
	// The probe of b has begun earlier, and is still open.
	r.configured[1].latency.dueAt.Store(new(time.Now()))
	go r.probeLoop(t.Context(), r.configured[0])
	until(t, "a late probe", func() bool { return r.configured[0].latency.delay() > 10*r.limits.probeTimeout })
	untilStates(t, r, "current", "current")
	equal(t, len(b.requests()), 0)
	r.configured[1].latency.dueAt.Store(nil)
	poll.expect(200, "b")
	equal(t, r.Nodes()[0], NodeState{a.URL, "down", "does not respond"})
}

func TestAConnectionIsReplacedBeforeLostResponsesUseUpItsWindow(t *testing.T) {
	n := startNode(t, "a", protocol)
	n.onGuest(hang)
	r := newRelay(t, n)
	r.limits.maxLostResponses = 3
	kept := openGuest(t, r, web).send(get("/?wait=true"))
	n.untilOpen(t, 1)
	n.onGuest(confirmed(200, "a"))
	first := r.configured[0].conns[0]
	// The guest leaves at the moment at which its response arrives.
	for tries := 0; r.metrics.handshakes.Load() == 1; tries++ {
		ctx, cancel := context.WithCancel(t.Context())
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotFirstResponseByte: cancel})
		if got, err := r.configured[0].exchange(ctx, newRequest("GET", "/"), &r.limits, nil); err == nil {
			got.close()
		}
		if tries > 10_000 {
			t.Fatal("the connection stays")
		}
	}
	r.configured[0].closeIdle(never)
	equal(t, first.Err(), nil)
	kept.Close()
	until(t, "its end", func() bool {
		r.configured[0].closeIdle(never)
		return first.Err() != nil
	})
}

func TestOrdinaryRequestsNeverRetireAConnection(t *testing.T) {
	n, g := oneNode(t)
	g.relay.limits.maxLostResponses = 1
	for range 5 {
		n.onGuest(hang)
		abandoned := g.send(get(longPoll))
		n.untilOpen(t, 1)
		abandoned.Close()
		n.untilOpen(t, 0)
		n.onGuest(confirmed(200, "a"))
		g.send(get("/")).expect(200, "a")
	}
	equal(t, g.relay.metrics.handshakes.Load(), 1)
}

func TestAConnectionOnWhichProbesGetNoAnswerIsReplaced(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.Check(t.Context())
	n.onProbe(hang)
	r.limits.probeTimeout, r.limits.slowProbeTimeout = 10*time.Millisecond, 200*time.Millisecond
	run(t, r)
	until(t, "a second connection", func() bool { return r.metrics.handshakes.Load() > 1 })
}

func TestANodeWhoseHandshakesOutlastAProbeIsReachedAgain(t *testing.T) {
	nodes := startNodes(t, "a", "b")
	r := newRelay(t, nodes...)
	r.limits.probeTimeout = 50 * time.Millisecond
	nodes[1].TLS.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		time.Sleep(10 * r.limits.probeTimeout)
		return nil, nil
	}
	run(t, r)
	untilStates(t, r, "current", "current")
}

func TestALateAnswerCountsIfNoOtherNodeIsUsable(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.probeTimeout, r.limits.probeInterval = time.Millisecond, never
	mayAnswer := make(chan struct{})
	n.onProbe(func(w http.ResponseWriter, r *http.Request) {
		<-mayAnswer
		status(true)(w, r)
	})
	run(t, r)
	untilStates(t, r, "down")
	close(mayAnswer)
	untilStates(t, r, "current")
}

func TestANodeIsDownOneTimeoutAfterItsLastBytes(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.probeTimeout, r.limits.probeInterval = 200*time.Millisecond, never
	n.onProbe(func(w http.ResponseWriter, request *http.Request) {
		w.Header().Set("Content-Length", "1000")
		for r.configured[0].latency.delay() < r.limits.probeTimeout && request.Context().Err() == nil {
			io.WriteString(w, " ")
			w.(http.Flusher).Flush()
			time.Sleep(r.limits.probeTimeout / 10)
		}
		hang(w, request)
	})
	run(t, r)
	untilStates(t, r, "down")
}

func TestAStatusThatBreaksOffIsNoSignOfAnOldRelease(t *testing.T) {
	n := startNode(t, "a", protocol)
	n.onProbe(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, `{"name":`)
		w.(http.Flusher).Flush()
		reset(w, r)
	})
	equal(t, newRelay(t, n).Check(t.Context())[0], NodeState{n.URL, "down", errReset.Error()})
}

func TestTheLogGetsANewReasonOfADownNode(t *testing.T) {
	var log strings.Builder
	r := newRelay(t, startNode(t, "a", protocol))
	r.log = slog.New(slog.NewTextHandler(&log, nil))
	for _, problem := range []string{"refused", "certificate", "", "certificate", "certificate", "", "certificate"} {
		if problem == "" {
			r.configured[0].loggedAt = time.Now().Add(-logInterval)
		} else {
			r.setState(r.configured[0], probeResult{health: down, problem: problem})
		}
	}
	equal(t, fmt.Sprint(strings.Count(log.String(), "refused"), strings.Count(log.String(), "certificate")), "1 1")
}
