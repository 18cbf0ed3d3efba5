package agent

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

// fakeGroup stands in front of the guest's node, and serves the requests for a group with one slot.
type fakeGroup struct {
	sync.Mutex
	isTaken  bool
	requests []string
}

func (g *guest) joinGroup() *fakeGroup {
	group := &fakeGroup{}
	target, err := url.Parse(g.node.URL)
	g.must(err)
	node := httputil.NewSingleHostReverseProxy(target)
	node.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		action, isForGroup := strings.CutPrefix(r.URL.Path, "/group/")
		if !isForGroup {
			node.ServeHTTP(w, r)
			return
		}
		group.Lock()
		defer group.Unlock()
		group.requests = append(group.requests, action)
		switch {
		case action == "take" && group.isTaken:
			w.WriteHeader(http.StatusConflict)
		case action == "take":
			io.WriteString(w, `{"group":"shop","interval":30,"slot":"t"}`)
		default:
			io.WriteString(w, `{"group":"shop","interval":30,"slot":null}`)
		}
	}))
	g.Cleanup(server.Close)
	g.node.URL = server.URL
	g.settings.Group, g.settings.HealthCmd, g.settings.HealthInterval = true, "test ! -e sick", 20*time.Millisecond
	return group
}

func (f *fakeGroup) setTaken(isTaken bool) {
	f.Lock()
	defer f.Unlock()
	f.isTaken = isTaken
}

func (f *fakeGroup) has(action string) bool {
	f.Lock()
	defer f.Unlock()
	return slices.Contains(f.requests, action)
}

func (g *guest) untilRequest(group *fakeGroup, action string) {
	g.Helper()
	fakenode.Until(g.T, action, func() bool { return group.has(action) })
}

func xAt(version uint64) fakenode.State {
	return selfAt(version, fmt.Sprintf(`{"x":"%d"}`, version))
}

func TestOnlyAChangeWithAReloadWaitsForASlot(t *testing.T) {
	g := newGuest(t, xAt(1))
	group := g.joinGroup()
	group.setTaken(true)
	g.resource("a", showX, reloadCmd("cat out/a >> reloads"))
	g.resource("b", showX)
	g.watch()
	g.untilClaim("/self applied 1")
	g.node.Set(xAt(2))
	g.untilRequest(group, "take")
	g.node.Set(xAt(3))
	g.untilFile("out/b", "3")
	g.expectFile("out/a", "1")
	g.expectNoClaim("/self applied 2", "/self applied 3")
	group.setTaken(false)
	g.untilClaim("/self applied 3")
	g.expectFile("reloads", "13")
	g.untilRequest(group, "release")
}

func TestAFailedCheckCmdTakesNoSlot(t *testing.T) {
	g := newGuest(t, xAt(1))
	group := g.joinGroup()
	g.resource("a", showX, `check_cmd = "grep -q 1 {{.src}}"`, reloadCmd("true"))
	g.watch()
	g.untilClaim("/self applied 1")
	g.node.Set(xAt(2))
	g.untilClaim("/self check 2")
	if group.has("take") {
		t.Fatal("took a slot")
	}
}

func TestAFailedHealthCheckKeepsTheSlotUntilItPasses(t *testing.T) {
	g := newGuest(t, xAt(1))
	group := g.joinGroup()
	g.resource("a", showX, reloadCmd("grep -q 1 out/a || touch sick"))
	g.watch()
	g.untilClaim("/self applied 1")
	g.node.Set(xAt(2))
	g.untilClaim("/self reload 2")
	g.untilRequest(group, "down")
	g.expectNoClaim("/self applied 2")
	if group.has("release") {
		t.Fatal("released the slot")
	}
	g.must(os.Remove("sick"))
	g.untilClaim("/self applied 2")
	g.untilRequest(group, "release")
}

func TestACheckThatFailsDuringTheGraceIsNotReported(t *testing.T) {
	g := newGuest(t, xAt(1))
	group := g.joinGroup()
	g.settings.HealthGrace, g.settings.HealthCmd = time.Hour, "test ! -e sick || ! echo >> failures"
	g.resource("a", showX, reloadCmd("grep -q 1 out/a || touch sick"))
	stop := g.watch()
	g.untilClaim("/self applied 1")
	g.untilRequest(group, "up")
	g.node.Set(xAt(2))
	fakenode.Until(t, "failed checks", func() bool { text, _ := os.ReadFile("failures"); return len(text) > 5 })
	g.must(os.Remove("sick"))
	g.untilClaim("/self applied 2")
	if group.has("down") {
		t.Fatal("reported that it is down")
	}
	if stop(); !group.has("down") {
		t.Fatal("did not report its stop")
	}
}

func TestChangesWaitUntilTheyHaveSettled(t *testing.T) {
	g := newGuest(t, xAt(1))
	g.settings.Settle = time.Hour
	g.resource("a", showX, reloadCmd("cat out/a >> reloads"))
	g.resource("b", showX)
	stop := g.watch()
	g.untilClaim("/self applied 1")
	for version := uint64(2); version <= 4; version++ {
		g.node.Set(xAt(version))
		g.untilFile("out/b", fmt.Sprint(version))
	}
	stop()
	g.expectFile("reloads", "1")

	g.settings.Settle = 50 * time.Millisecond
	g.watch()
	g.untilClaim("/self applied 4")
	g.node.Set(xAt(5))
	g.untilFile("reloads", "145")
}
