package relay

import "testing"

func TestAnOverloadReachesTheGuestAndMovesNoOtherRequest(t *testing.T) {
	nodes := startNodes(t, "a", "b", "c")
	r := newRelay(t, nodes...)
	run(t, r)
	untilStates(t, r, "current", "current", "current")
	g := openGuest(t, r, web)
	nodes[0].onGuest(hang)
	g.send(get(longPoll))
	nodes[0].untilOpen(t, 1)
	for _, n := range nodes {
		n.onGuest(confirmed(503, "busy", "X-Metad-Error", "overloaded", "Retry-After", "7"))
	}
	for _, target := range []string{"/self", longPoll, longPoll + "&timeout=20"} {
		header := g.send(get(target)).expect(503, "busy").Header
		equal(t, header.Get("Retry-After"), "7")
		equal(t, header.Get("X-Metad-Error"), "overloaded")
	}
	for i, want := range []int{4, 3, 3} {
		equal(t, len(nodes[i].requests()), want)
	}
	nodes[0].untilOpen(t, 1)
	nodes[0].onGuest(confirmed(200, "a"))
	g.send(get("/self")).expect(200, "a")
}
