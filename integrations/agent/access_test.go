package agent

import (
	"os"
	"syscall"
	"testing"

	"metad/integrations/internal/fakenode"
)

func withAccess(version uint64, access, root string) fakenode.State {
	return fakenode.State{Version: version, Access: access, Root: root}
}

const full = `{"self":{"x":"1"},"app":{"x":"1"}}`

func newGuestWithDefaults(t *testing.T, access string) *guest {
	g := newGuest(t, withAccess(1, access, full))
	g.resource("a", `{{getv "/x" "default"}}`, reloadCmd("echo >> reloads"))
	g.resourceAt("/app", "b", `{{getv "/x" "default"}}`)
	g.write("conf.d/c.toml", "[template]\nkeys=['/app/x']\ndest='out/c'")
	return g
}

func (g *guest) expectContents(a, b, c string) {
	g.Helper()
	g.expectFile("out/a", a)
	g.expectFile("out/b", b)
	g.expectFile("out/c", c)
}

func TestALossOfAccessKeepsTheFiles(t *testing.T) {
	for access, reason := range map[string]string{"forbidden": "forbid every path", "none": "no metadata", "range": "no longer a registered host"} {
		t.Run(access, func(t *testing.T) {
			g := newGuestWithDefaults(t, "own")
			stop := g.watch()
			g.untilClaim("/self applied 1")
			g.node.Set(withAccess(2, access, `{"self":{}}`))
			g.untilClaim("/self render 2")
			g.untilLog(reason)
			stop()

			// The files would be right by chance, but the lock-out is still a failure.
			g.node.Set(withAccess(4, access, full))
			g.mustFail(g.once())
			g.untilClaim("/self render 4")
			g.watch()
			g.node.Set(withAccess(5, "own", full))
			g.untilClaim("/self applied 5")
			g.expectContents("1", "1", "1")
			g.expectFile("reloads", "\n")
		})
	}
}

func TestTheRemovalOfTheLastValueIsFollowed(t *testing.T) {
	for _, access := range []string{"own", "range"} {
		t.Run(access, func(t *testing.T) {
			g := newGuestWithDefaults(t, access)
			g.watch()
			g.untilClaim("/self applied 1")
			g.node.Set(withAccess(2, access, `{}`))
			g.untilClaim("/self applied 2")
			g.expectContents("default", "default", "")
		})
	}
}

func TestAnUnknownAccessKeepsTheFiles(t *testing.T) {
	g := newGuestWithDefaults(t, "own")
	g.must(g.once())
	g.node.Set(withAccess(2, "a word of a later release", `{"self":{}}`))
	g.mustFail(g.once())
	g.expectContents("1", "1", "1")
	g.untilLog("unknown access")
}

func TestALockedOutMachineGetsNoNewFile(t *testing.T) {
	g := newGuestWithDefaults(t, "forbidden")
	g.node.Set(withAccess(1, "forbidden", `{"self":{}}`))
	g.mustFail(g.once())
	g.expectFiles("out/*")

	// Before its registration, it gets the defaults outside /self, as with confd.
	g.node.Set(withAccess(2, "none", `{}`))
	g.mustFail(g.once())
	g.expectFiles("out/*", "out/b")
}

func TestTheAnswerAtAHandoverShowsNoState(t *testing.T) {
	g := newGuestWithDefaults(t, "own")
	g.watch()
	g.untilClaim("/self applied 1")
	g.node.Set(withAccess(2, "changed", `{}`))
	g.untilMoreRequests(9)
	g.expectContents("1", "1", "1")
	g.node.Set(withAccess(2, "own", `{"self":{"x":"2"},"app":{"x":"2"}}`))
	g.untilClaim("/self applied 2")
	g.expectContents("2", "2", "2")
	g.expectNoClaim("render")
}

func TestAnOperatorOrACloneFollowsTheRange(t *testing.T) {
	for name, change := range map[string]func(*guest){
		"operator": func(g *guest) { g.must(os.Remove("state/registered")) },
		"clone":    func(g *guest) { g.write("state/registered", "another machine\n") },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuestWithDefaults(t, "own")
			g.must(g.once())
			g.node.Set(withAccess(2, "range", `{"self":{"x":"2"}}`))
			g.watch()
			g.untilClaim("/self render 2")
			change(g)
			g.hangups <- syscall.SIGHUP
			g.untilClaim("/self applied 2")
			g.expectContents("2", "default", "")
		})
	}
}
