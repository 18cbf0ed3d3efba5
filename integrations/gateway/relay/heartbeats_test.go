package relay

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// The gateway uses the versions only of a node that it trusts.
const trustedNode = `"node":{"cluster":"one","id":1,"role":"voter"},"members":[{"id":1}]`

const offer = `{"name":"hv1","barrierMs":0,"current":true,"heartbeats":true,` + trustedNode + `}`

// heart makes a node send the lines that the test writes. An empty one ends the stream.
type heart struct {
	lines, acks chan string
	probes      atomic.Int64
}

func giveHeart(n *fakeNode) *heart {
	h := &heart{lines: make(chan string), acks: make(chan string, 1000)}
	n.onProbe(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			h.probes.Add(1)
			io.WriteString(w, offer)
			return
		}
		go func() {
			for acks := bufio.NewScanner(r.Body); acks.Scan(); {
				h.acks <- acks.Text()
			}
		}()
		for line := offer; line != ""; {
			fmt.Fprintln(w, line)
			w.(http.Flusher).Flush()
			select {
			case line = <-h.lines:
			case <-r.Context().Done():
				return
			}
		}
	})
	return h
}

func TestHeartbeatsReplaceProbes(t *testing.T) {
	n := startNode(t, "a", protocol)
	h, r := giveHeart(n), newRelay(t, n)
	run(t, r)
	h.lines <- `{"name":"hv1","barrierMs":0,"current":false,` + trustedNode + `}`
	h.lines <- "7"
	until(t, "the version", func() bool { return r.configured[0].state.Load().version == 7 })
	untilStates(t, r, "stale")

	r.SetCondition(Condition{Release: "new"})
	equal(t, <-h.acks, r.report.Load().digest)
	h.lines <- `{"name":"hv1","barrierMs":0,"current":true,"wantsVms":true}`
	until(t, "the report", func() bool { return len(n.requests()) == 1 })
	contains(t, n.requests()[0].body, `"release":"new"`)
	untilStates(t, r, "current")
	equal(t, h.probes.Load(), 1)

	for i, line := range []string{"", "no JSON"} {
		h.lines <- line
		until(t, "a probe", func() bool { return h.probes.Load() == int64(2+i) })
	}
}

func TestHeartbeatsAreAcknowledgedAndSoIsTheirEnd(t *testing.T) {
	n := startNode(t, "a", protocol)
	h, r := giveHeart(n), newRelay(t, n)
	r.limits.ackInterval = 600 * time.Millisecond
	run(t, r)
	equal(t, <-h.acks, "")
	until(t, "acknowledgements", func() bool {
		h.lines <- "7"
		return len(h.acks) >= 2
	})
}

func TestHeartbeatsLeaveARetiredConnection(t *testing.T) {
	n := startNode(t, "a", protocol)
	h, r := giveHeart(n), newRelay(t, n)
	run(t, r)
	h.lines <- "7"
	until(t, "the version", func() bool { return r.configured[0].state.Load().version == 7 })
	r.configured[0].retireAll()
	h.lines <- "7"
	until(t, "only a new connection", func() bool { return h.probes.Load() == 2 && r.configured[0].closeIdle(never) == 1 })
}

func TestANodeWithoutHeartbeatsIsLeftOnlyOnceItSendsNothing(t *testing.T) {
	a, _, r := twoNodes(t)
	h, events := giveHeart(a), make(chan string)
	a.onGuest(stream(events))
	r.limits.probeTimeout = time.Second
	run(t, r)
	h.lines <- "1"
	g := openGuest(t, r, web)
	go io.Copy(io.Discard, g.send(get("/", "Accept: text/event-stream")).head().Body)
	a.onAll(hang)
	poll := g.send(get(longPoll))
	a.untilOpen(t, 2)
	until(t, "a late heartbeat", func() bool {
		if r.Nodes()[0].State != "current" {
			t.Fatal("a busy link counts as a dead node")
		}
		events <- "data"
		return r.configured[0].latency.delay() > r.limits.probeTimeout*3/2
	})
	poll.expect(200, "b")
	equal(t, r.Nodes()[0], NodeState{a.URL, "down", "does not respond"})
}
