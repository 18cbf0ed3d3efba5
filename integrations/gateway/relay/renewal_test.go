package relay

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"metad/integrations/client"
)

var renewable = get("/?wait=true&prev_version=8&timeout=4", renewHeader+": true")

// idleGuest returns a guest of two current nodes. The first holds each request until `change` is closed.
func idleGuest(t *testing.T) (a, b *fakeNode, g guest, change chan struct{}) {
	t.Parallel()
	a, b, r := twoNodes(t)
	g, change = openGuest(t, r, web), make(chan struct{})
	g.sees(nodeState{health: current}, nodeState{health: current})
	a.onGuest(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-change:
			envelopeAt(9)(w, r)
		case <-r.Context().Done():
		}
	})
	b.onGuest(envelopeAt(8))
	return a, b, g, change
}

// envelopeAt is like `at`, but responds with an envelope if the request specifies that.
func envelopeAt(version int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("envelope") {
			at(version)(w, r)
			return
		}
		envelope := fmt.Sprintf(`{"version":%d,"stale":false,"access":"own","value":"v%[1]d."}`, version)
		confirmed(200, envelope, versionHeader, fmt.Sprint(version), "X-Metad-Envelope", "true", "Content-Type", "application/json")(w, r)
	}
}

func lastTimeout(n *fakeNode) float64 {
	all := n.requests()
	seconds, _ := strconv.ParseFloat(all[len(all)-1].URL.Query().Get("timeout"), 64)
	return seconds
}

func TestAWatchRenewsItsPollWithoutANewRequest(t *testing.T) {
	a, _, g, change := idleGuest(t)
	c, _ := client.New(client.Options{Nodes: []string{"http://" + g.address}, Wait: 4 * time.Second})
	watch := c.Watch("/")
	next := func() client.State {
		state, err := watch.NextIdle(t.Context(), client.Claim{Version: 8}, never)
		equal(t, err, nil)
		return state
	}
	g.sees(nodeState{health: down})
	first := next()
	g.sees(nodeState{health: current})
	g.activeAt.Store(nil)
	equal(t, next(), first)
	equal(t, next(), first)
	equal(t, len(a.requests()), 1)
	until(t, "the status", func() bool { return g.Last().Status == 204 })
	close(change)
	equal(t, next(), client.State{Version: 9, Value: "v9.", Access: client.AccessOwn})
}

func TestALateNodeGivesAnActiveGuestARenewalAndGetsNoNewRequest(t *testing.T) {
	a, _, g, change := idleGuest(t)
	g.activeAt.Store(new(time.Now()))
	g.send(renewable).expect(204, "")
	g.send(renewable).expect(204, "")
	equal(t, len(a.requests()), 1)
	equal(t, lastTimeout(a) <= 4, true)
	close(change)
	g.send(renewable).expect(200, "v9.")
}

func TestAnotherRequestReplacesAnIdlePollWithAShortOne(t *testing.T) {
	a, _, g, _ := idleGuest(t)
	poll := g.send(renewable)
	a.untilOpen(t, 1)
	a.onGuest(at(8))
	g.send(get("/")).expect(200, "v8.")
	poll.expect(200, "v8.")
	equal(t, lastTimeout(a) <= 1, true)
	a.untilOpen(t, 0)
}

func TestAPollEndsWithoutItsRenewalOrItsGuest(t *testing.T) {
	a, _, g, _ := idleGuest(t)
	equal(t, g.send(renewable).expect(204, "").Header.Get(versionHeader), "8")
	a.untilOpen(t, 0)
	g.activeAt.Store(nil)
	poll := g.send(renewable)
	a.untilOpen(t, 1)
	poll.Close()
	a.untilOpen(t, 0)
}

func TestAnAnswerBetweenTwoRenewalsIsNotKept(t *testing.T) {
	a, _, g, change := idleGuest(t)
	g.send(renewable).expect(204, "")
	close(change)
	g.mutex.Lock()
	for _, poll := range g.parked {
		<-poll.answered
	}
	g.mutex.Unlock()
	a.onGuest(confirmed(401, "a token"))
	g.send(renewable).expect(401, "a token")
}

func TestARenewalMovesToAPreferredNode(t *testing.T) {
	_, _, g, _ := idleGuest(t)
	g.send(renewable).expect(204, "")
	g.sees(nodeState{health: current}, nodeState{health: current, isPreferred: true})
	g.send(renewable).expect(200, "v8.")
}

func TestWithoutACurrentNodeNoPollIsRenewed(t *testing.T) {
	a, b, g, _ := idleGuest(t)
	poll := g.send(renewable)
	a.untilOpen(t, 1)
	b.onGuest(staleAt(8))
	g.sees(nodeState{health: down}, nodeState{health: stale})
	poll.expectMark("v8.", "true")
	equal(t, lastTimeout(b) <= 1, true)
}

func TestOnlyIdleGuestsWaitLongerAndEachGroupUntilItsOwnMoment(t *testing.T) {
	a, _, g, change := idleGuest(t)
	close(change)
	g.relay.limits.idleGroupSize = 2
	minutes := map[int]bool{}
	for i := range 400 {
		openGuest(t, g.relay, NIC{MAC: web.MAC, Network: fmt.Sprint(i)}).send(renewable).expect(200, "v9.")
		minutes[int(lastTimeout(a)-4)/60] = true
	}
	equal(t, fmt.Sprint(minutes), "map[0:true 1:true 2:true 3:true 4:true]")
	for _, sent := range []string{get("/?wait=true&timeout=60", renewHeader+": true"), get("/?wait=true&prev_version=8&timeout=60"),
		get("/?wait=true&prev_version=8&timeout=60", renewHeader+": true")} {
		g.send(sent).expect(200, "v9.")
		equal(t, lastTimeout(a), 60)
	}
}

func TestTheNICsOfAGroupShareTheirMoment(t *testing.T) {
	r := newRelay(t, startNode(t, "a", protocol))
	first := openGuest(t, r, web)
	for i := range r.limits.idleGroupSize - 1 {
		equal(t, openGuest(t, r, NIC{MAC: web.MAC, Network: fmt.Sprint(i)}).idlePhase, first.idlePhase)
	}
}

func TestAFailOverDoesNotStartTheTimeoutAgain(t *testing.T) {
	a, b, g, _ := idleGuest(t)
	poll := g.send(get("/?wait=true&prev_version=8&timeout=600"))
	a.untilOpen(t, 1)
	a.crash()
	poll.expect(200, "v8.")
	equal(t, lastTimeout(b) < 600 && lastTimeout(b) > 500, true)
}
