package agent

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"metad/integrations/internal/fakenode"
)

func TestASlowRunBesideTheServiceTurnsNoFileBack(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, checkCmd(g.gate("check")))
	g.resource("b", showX, checkCmd("cat {{.src}} >> history"))
	g.settings.Once = true
	stopOnce := g.start()
	g.untilFile("check.reached", "")

	g.node.Set(selfAt(2, `{"x":"2"}`))
	g.settings.Once, g.settings.StateDir = false, "other"
	g.watch()
	g.untilLog("another agent process has locked the file")
	if staged, _ := filepath.Glob("out/*"); len(staged) != 1 {
		t.Fatalf("the folder has %q", staged)
	}
	g.open("check")
	g.untilClaim("/self applied 2")
	stopOnce()
	g.expectFile("history", "12")
	g.expectFile("out/a", "2")
}

// The other agent process may have written the file, or may have found it right.
func TestAnAnswerFromBeforeAnotherRunReplacesNoFile(t *testing.T) {
	for _, c := range []struct {
		isWatch bool
		later   string
	}{{false, "3"}, {false, "1"}, {true, "3"}} {
		g := newGuest(t, selfAt(1, `{"x":"1"}`))
		g.resource("a", showX, checkCmd("cat {{.src}} >> history"))
		g.settings.Watch = c.isWatch
		slow := g.agent()
		slow.read(t.Context(), slow.sources)
		slow.apply(t.Context())
		g.node.Set(selfAt(2, `{"x":"2"}`))
		slow.read(t.Context(), slow.sources)

		g.node.Set(selfAt(3, `{"x":"`+c.later+`"}`))
		g.must(g.once())
		// A node that lags must not count either.
		g.node.Set(fakenode.State{Version: 2, Root: `{"self":{"x":"2"}}`, CutOff: true})
		slow.apply(t.Context())
		g.expectFile("out/a", c.later)
	}
}

func TestTheServiceRepairsAVersionThatOnlyAnotherRunHasSeen(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX)
	g.watch()
	g.untilClaim("/self applied 1")
	serviceNode := g.node
	g.node = fakenode.Start(t, selfAt(2, `{"x":"2"}`))
	g.must(g.once())
	g.node = serviceNode
	g.node.Set(selfAt(3, `{"x":"1"}`))
	g.untilClaim("/self applied 3")
	g.expectFile("out/a", "1")
}

func TestARunWithOtherFilesLeavesTheServiceAlone(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, reloadCmd("printf edited > out/a"))
	g.watch()
	g.untilClaim("/self applied 1")
	g.write("other/conf.d/b.toml", "[template]\nkeys = ['/self/x']\ndest = 'out/b'")
	g.settings.ConfDir = "other"
	g.must(g.once())
	g.node.Set(selfAt(2, `{"x":"1"}`))
	g.untilClaim("/self applied 2")
	if count := g.log.count("msg=reloaded"); count != 1 {
		t.Fatalf("%d reloads", count)
	}
}

func TestARunWaitsForTheReloadOfAnother(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, reloadCmd(g.gate("a")+"; cat out/a >> reloads"))
	g.resource("b", showX)
	g.settings.Once = true
	g.start()
	g.untilFile("a.reached", "")
	g.node.Set(selfAt(2, `{"x":"2"}`))
	g.start()
	g.untilFile("out/b", "2")
	g.expectFile("out/a", "1")
	g.expectClaims()
	g.open("a")
	g.untilClaim("/self applied 2")
	g.expectFile("reloads", "12")
}

func TestTheMarkerOfAnEarlierReleaseCounts(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, reloadCmd("echo >> reloads"))
	g.write("out/a", "1")
	dest, err := filepath.Abs("out/a")
	g.must(err)
	g.write(fmt.Sprintf("state/reload-%x", sha256.Sum256([]byte(dest))), dest+"\n")
	g.must(g.once())
	g.must(g.once())
	g.expectFile("reloads", "\n")
}

func TestAFailedInstallMakesNoReloadDue(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, checkCmd("rm {{.src}}"), reloadCmd("echo >> reloads"))
	g.mustFail(g.once())
	g.expectClaims("/self install 1")
	g.expectFiles("reloads")
	g.expectFiles("state/*", "state/registered")
}

func TestAStartRemovesOnlyStagedCopies(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX)
	for _, name := range []string{".a2837465912", ".a.staged7", ".a20240101", ".a.rejected", ".a.swp", ".a1", ".b2837465912"} {
		g.write("out/"+name, "secret")
	}
	g.must(os.Mkdir("out/.a1234567", 0o755))
	g.must(g.once())
	g.expectFiles("out/.*", "out/.a.swp", "out/.a1", "out/.a1234567", "out/.a20240101", "out/.b2837465912")
}

func TestInstallsAFileWithTheLongestName(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	name := strings.Repeat("n", 255)
	g.write("conf.d/a.toml", "[template]\nkeys=['/self/x']\ndest='out/"+name+"'")
	g.must(g.once())
	g.expectFiles("out/*", "out/"+name)
}
