package agent

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"
)

// In these tests, every check counts as slow.
func impatientGuest(t *testing.T, value string) *guest {
	g := newGuest(t, selfAt(1, value))
	g.timing.slowCheck, g.timing.backoff = 0, never
	return g
}

func TestAHangingCheckDelaysOnlyTheFilesOfItsReload(t *testing.T) {
	for name, isWatch := range map[string]bool{"watch": true, "interval": false} {
		t.Run(name, func(t *testing.T) {
			g := impatientGuest(t, `{"x":"1","y":"1"}`)
			g.settings.Watch, g.settings.IntervalSeconds = isWatch, 0
			shared := reloadCmd("cat out/a out/b out/c >> reloads")
			g.resource("a", showX, shared)
			g.resource("b", showX, shared, checkCmd("echo >> checks; "+g.gate("b")))
			g.resource("c", showX, shared)
			g.resource("keys", showY, checkCmd("true"), reloadCmd("cat out/keys >> loaded"))
			g.start()
			g.untilFile("loaded", "1")
			g.node.Set(selfAt(2, `{"x":"1","y":"2"}`))
			g.untilFile("loaded", "12")
			g.expectFiles("out/[a-c]", "out/a")
			g.expectFiles("reloads")
			g.expectClaims()
			g.open("b")
			g.untilClaim("/self applied 2")
			g.expectFile("reloads", "111")
			g.expectFile("checks", "\n")
			g.expectFiles("out/.*")
		})
	}
}

func TestTheOutcomeOfASlowCheckDoesNotCountForALaterContent(t *testing.T) {
	for _, c := range []struct{ first, second, claim string }{{"good", "bad", "check 2"}, {"bad", "good", "applied 2"}} {
		t.Run(c.first, func(t *testing.T) {
			g := impatientGuest(t, `{"x":"`+c.first+`"}`)
			g.resource("a", showX, checkCmd(g.gate("a")+"; grep -q good {{.src}}"))
			g.resource("b", showX)
			g.watch()
			g.untilFile("a.reached", "")
			g.node.Set(selfAt(2, `{"x":"`+c.second+`"}`))
			g.untilFile("out/b", c.second)
			g.open("a")
			g.untilClaim("/self " + c.claim)
			g.expectClaims("/self " + c.claim)
			if _, err := os.Stat("out/a"); (err == nil) != (c.second == "good") {
				t.Fatalf("out/a: %v", err)
			}
		})
	}
}

func TestAFileThatChangesDuringEachCheckIsStillReplaced(t *testing.T) {
	g := impatientGuest(t, `{}`)
	g.resource("a", "{{datetime.UnixNano}}", checkCmd("sleep 0.1"))
	g.must(g.once())
	g.expectFiles("out/*", "out/a")
}

func TestASlowCheckThatTimesOutRunsOnce(t *testing.T) {
	g := impatientGuest(t, `{"x":"1"}`)
	g.settings.CommandTimeout = 200 * time.Millisecond
	g.resource("a", showX, checkCmd("sleep 600"))
	g.resource("b", showX)
	g.mustFail(g.once())
	g.expectClaims("/self check 1")
	g.expectFiles("out/*", "out/b")
	if count := g.log.count("killed after"); count != 1 {
		t.Fatalf("%d attempts", count)
	}
}

func TestSlowChecksMayNeedEarlierReloads(t *testing.T) {
	g := impatientGuest(t, `{"x":"1"}`)
	g.resource("0", showX, reloadCmd("echo >> loaded-0"))
	for i := 1; i < 4; i++ {
		g.resource(fmt.Sprint(i), showX, checkCmd(fmt.Sprint("test -e loaded-", i-1, " || ! sleep 0.1")), reloadCmd(fmt.Sprint("echo >> loaded-", i)))
	}
	g.must(g.once())
	g.expectFile("loaded-3", "\n")
}

func TestASlowCheckKeepsOtherRunsAwayAndOutlastsAStop(t *testing.T) {
	g := impatientGuest(t, `{"x":"1"}`)
	g.resource("a", showX, checkCmd("echo >> checks; "+g.gate("a")))
	g.resource("b", showX)
	stop := g.watch()
	g.untilFile("out/b", "1")
	stopOther := g.watch()
	g.untilLog("another agent process has locked the file")
	stopOther()
	time.AfterFunc(50*time.Millisecond, func() { os.Remove("a.closed") })
	stop()
	g.expectFiles("out/*", "out/a", "out/b")
	g.expectFile("checks", "\n")
}

func TestTheCopyOfAResourceThatIsRemovedDuringItsCheckGoesToo(t *testing.T) {
	g := impatientGuest(t, `{"x":"1"}`)
	g.resource("a", showX, checkCmd(g.gate("a")))
	g.watch()
	g.untilFile("a.reached", "")
	g.must(os.Remove("conf.d/a.toml"))
	g.resource("b", showX)
	g.hangups <- syscall.SIGHUP
	g.untilFile("out/b", "1")
	g.open("a")
	g.untilClaim("/self applied 1")
	g.expectFiles("out/*", "out/b")
}
