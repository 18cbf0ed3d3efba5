package relay

import (
	"net/http"
	"testing"
	"time"
)

var unregistered = confirmed(http.StatusServiceUnavailable, "wait", "X-Metad-Unregistered", "true")

func untilAsked(t *testing.T, n *fakeNode, count int) {
	t.Helper()
	until(t, "repeated requests", func() bool { return len(n.requests()) >= count })
}

func TestNoCloudIsHeldUntilANodeServesIt(t *testing.T) {
	for name, trouble := range map[string]http.HandlerFunc{
		"an outage": reset, "a node that is behind": confirmed(http.StatusServiceUnavailable, "behind"), "no registration": unregistered,
	} {
		for _, path := range []string{"/nocloud/meta-data", "//nocloud//user-data"} {
			t.Run(name+" "+path, func(t *testing.T) {
				n, g := oneNode(t)
				n.onGuest(trouble)
				c := g.send(get(path))
				untilAsked(t, n, 3)
				equal(t, g.Last().Status, 503)
				n.onGuest(confirmed(http.StatusOK, "files"))
				c.expect(200, "files")
			})
		}
	}
}

func TestAHeldRequestLeavesANodeThatHangs(t *testing.T) {
	nodes := startNodes(t, "a", "b")
	r := newRelay(t, nodes...)
	r.limits.probeTimeout = 200 * time.Millisecond
	nodes[0].onAll(hang)
	nodes[1].onAll(reset)
	run(t, r)
	untilStates(t, r, "down", "down")
	c := openGuest(t, r, web).send(get("/nocloud/meta-data"))
	nodes[0].untilOpen(t, 1)
	nodes[1].onGuest(confirmed(http.StatusOK, "b"))
	nodes[1].onProbe(status(true))
	c.expect(200, "b")
}

func TestAHeldRequestEndsWithTheLastRefusal(t *testing.T) {
	n := startNode(t, "a", protocol)
	n.onGuest(unregistered)
	r := newRelay(t, n)
	r.limits.probeInterval, r.limits.noCloudTimeout = never/2, never
	g := openGuest(t, r, web)
	equal(t, g.send(get("/nocloud/meta-data")).expect(503, "wait").Header.Get("X-Metad-Unregistered"), "true")
}

func TestAGuestThatHangsUpIsNoLongerHeld(t *testing.T) {
	n, g := oneNode(t)
	n.onGuest(unregistered)
	c := g.send(get("/nocloud/meta-data"))
	untilAsked(t, n, 2)
	c.CloseWrite()
	c.expect(503, "wait")
}

func TestOnlyNoCloudIsHeldAndOnlyInsteadOf503(t *testing.T) {
	n, g := oneNode(t)
	n.onGuest(unregistered)
	paths := []string{"/openstack/latest/user_data", "/latest/user-data", "/nocloudy", "/self/nocloud/a", "/nocloud/user-data?wait=true"}
	for _, path := range paths {
		g.send(get(path)).expect(503, "wait")
	}
	n.onGuest(confirmed(http.StatusNotFound, "none"))
	g.send(get("/nocloud/meta-data")).expect(404, "none")
	equal(t, len(n.requests()), len(paths)+1)
}

// Each node alone would take longer than a guest of this test waits.
func TestBootRequestsAreAnsweredHoweverManyNodesAreSilent(t *testing.T) {
	nodes := startNodes(t, "a", "b", "c", "d", "e")
	for _, n := range nodes {
		n.onAll(hang)
	}
	r := newRelay(t, nodes...)
	r.limits.dialTimeout, r.limits.responseTimeout = 2*never, 2*never
	r.limits.bootTimeout, r.limits.noCloudTimeout = 50*time.Millisecond, 50*time.Millisecond
	g := openGuest(t, r, web)
	for _, sent := range []string{
		get("/openstack"), get("/openstack/2018-08-27/meta_data.json"), get("/2009-04-04/meta-data/"), get("/1.0/user-data"),
		get("/nocloud/meta-data"), "PUT /latest/api/token HTTP/1.0\n\n",
	} {
		g.send(sent).expect(503, noNode.text)
		contains(t, g.Last().Problem, errSilent.Error())
	}
}

func TestTheTimeLimitsSuitCloudInit(t *testing.T) {
	l := defaultLimits
	if l.bootTimeout >= 10*time.Second || l.bootTimeout <= l.probeInterval+l.probeTimeout {
		t.Error("a boot request must outlast the probe of a silent node, and end before OpenStack's source gives up")
	}
	if 11*(l.noCloudTimeout-l.probeInterval) < 5*time.Minute {
		t.Error("the tries of NoCloud must cover five minutes")
	}
}

func TestAnOutageAfterMetaDataHoldsAFileAndThenDropsTheConnection(t *testing.T) {
	for _, trouble := range []http.HandlerFunc{reset, confirmed(http.StatusServiceUnavailable, unavailable)} {
		n, g := oneNode(t)
		const folder = "/openstack/2018-08-27/"
		n.onGuest(trouble)
		g.send(get(folder+"meta_data.json")).expect(503, unavailable)
		g.send(get(folder+"user_data")).expect(503, unavailable)
		n.onGuest(confirmed(http.StatusOK, "file"))
		g.send(get(folder+"meta_data.json")).expect(200, "file")

		n.onGuest(trouble)
		held := g.send(get(folder + "user_data"))
		untilAsked(t, n, 6)
		n.onGuest(confirmed(http.StatusOK, "file"))
		held.expect(200, "file")
		n.onGuest(unregistered)
		g.send(get(folder+"user_data")).expect(503, "wait")

		n.onGuest(trouble)
		g.relay.limits.probeInterval = never
		for _, file := range []string{"user_data", "vendor_data.json", "vendor_data2.json", "network_data.json"} {
			g.send(get(folder + file)).expectEnd()
			g.send(get(folder+file, "User-Agent: Cloud-Init/24.4-0ubuntu1")).expectEnd()
			g.send(get(folder+file, "User-Agent: Cloud-Init/24.4.1-0ubuntu0~24.04.2")).expect(503, unavailable)
		}
		for _, path := range []string{"/openstack", folder + "meta_data.json", "/latest/user-data"} {
			g.send(get(path)).expect(503, unavailable)
		}
		g.bootBeganAt.Store(new(time.Now().Add(-maxBootTime)))
		g.send(get(folder+"user_data")).expect(503, unavailable)
	}
}
