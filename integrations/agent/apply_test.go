package agent

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"metad/integrations/agent/config"
)

const showY = `{{getv "/y"}}`

func checkCmd(line string) string  { return "check_cmd = '''" + line + "'''" }
func reloadCmd(line string) string { return "reload_cmd = '''" + line + "'''" }

// writer adds a resource whose destination is a file of the agent's own folders.
func (g *guest) writer(name, dest, template string, lines ...string) {
	g.write("templates/"+name, template)
	lines = append([]string{"[template]", "prefix = '/self'", "keys = ['/']", "src = '" + name + "'", "dest = '" + dest + "'"}, lines...)
	g.write("conf.d/"+name+".toml", strings.Join(lines, "\n"))
}

func TestTwoHundredFilesWithOneCommandReloadOnce(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	for i := range 200 {
		g.resource(fmt.Sprint(i), showX, reloadCmd("cat out/* >> reloads"))
	}
	g.must(g.once())
	g.expectFile("reloads", strings.Repeat("1", 200))
	g.expectClaims("/self applied 1")
	g.expectFiles("state/*", "state/registered")
}

func TestAReloadSeesOneVersionOfAllPaths(t *testing.T) {
	g := newGuest(t, twoPathsAt(1, "1"))
	g.resource("a", showX, reloadCmd("cat out/a out/b >> reloads"))
	g.resourceAt("/role", "b", showX)
	g.watch()
	for version := range uint64(3) {
		g.node.Set(twoPathsAt(version+1, fmt.Sprint(version+1)))
		g.untilClaim(fmt.Sprint("/self applied ", version+1))
	}
	g.expectFile("reloads", "112233")
}

func TestReloadsRunInTheirOrderAndOnlyForReplacedFiles(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1","y":"1"}`))
	g.resource("a", showX, reloadCmd("sleep 0.05; printf a >> reloads"))
	g.resource("b", showY, reloadCmd("printf b >> reloads"))
	g.resource("c", showX, reloadCmd("printf c >> reloads"), checkCmd("grep -q 1 {{.src}}"))
	g.must(g.once())
	g.node.Set(selfAt(2, `{"x":"2","y":"1"}`))
	g.mustFail(g.once())
	g.expectFile("reloads", "abca")
}

func TestChecksThatNeedEarlierReloadsPassBeforeTheClaim(t *testing.T) {
	for name, start := range map[string]func(*guest){"watch": func(g *guest) { g.watch() }, "once": func(g *guest) { g.must(g.once()) }} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.timing.backoff = never
			g.resource("0", showX, reloadCmd("echo >> loaded-0"))
			for i := 1; i < 4; i++ {
				g.resource(fmt.Sprint(i), showX, checkCmd(fmt.Sprint("test -e loaded-", i-1)), reloadCmd(fmt.Sprint("echo >> loaded-", i)))
			}
			start(g)
			g.untilClaim("/self applied 1")
			g.expectNoClaim("check")
			g.expectFile("loaded-0", "\n")
			g.expectFile("loaded-3", "\n")
		})
	}
}

func TestACheckThatNeedsALaterFilePassesBeforeTheirReload(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	reload := reloadCmd("cat out/certificate out/key >> reloads")
	g.resource("certificate", showX, reload, checkCmd("cmp {{.src}} out/key"))
	g.resource("key", showX, reload)
	g.must(g.once())
	g.node.Set(selfAt(2, `{"x":"2"}`))
	g.must(g.once())
	g.expectFile("reloads", "1122")
}

func TestAFailedCheckHoldsBackNoSharedReload(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	reload := reloadCmd("echo out/* >> reloads")
	g.resource("a", showX, reload)
	g.resource("b", showX, reload, checkCmd("test -e reloads"))
	g.resource("c", showX, reload, checkCmd("false"))
	g.mustFail(g.once())
	g.expectFile("reloads", "out/a\nout/a out/b\n")
	g.expectClaims("/self check 1")
	g.untilLog("another file that shares this command could not be updated")
}

func TestAStopWaitsForAReloadThatDoesNotRestartTheAgent(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.timing.restartWait = time.Nanosecond
	// The counter appears when the stop begins.
	g.resource("a", showX, reloadCmd("touch reached; until test -e state/stops-*; do sleep 0.01; done; sleep 0.1; touch done"))
	stop := g.watch()
	g.untilFile("reached", "")
	stop()
	g.expectFile("done", "")
	g.expectFiles("state/*", "state/registered")
}

func TestAFailureGetsOneMoreAttemptBeforeTheClaimUnlessItTimedOut(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, reloadCmd("echo >> reloads; false"))
	g.mustFail(g.once())
	g.expectFile("reloads", "\n\n")
	g.expectClaims("/self reload 1")

	g.resource("a", showX, reloadCmd("sleep 600"))
	g.settings.CommandTimeout = 10 * time.Millisecond
	g.mustFail(g.once())
	if count := g.log.count("killed after"); count != 1 {
		t.Fatalf("%d attempts", count)
	}
}

func TestAHangingReloadDelaysOnlyItsOwnFiles(t *testing.T) {
	for name, isWatch := range map[string]bool{"watch": true, "interval": false} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.settings.Watch, g.settings.IntervalSeconds, g.timing.slowReload = isWatch, 0, 10*time.Millisecond
			g.resource("a", showX, reloadCmd(g.gate("a")+"; cat out/a >> reloads-a"))
			g.resource("b", showX, reloadCmd("cat out/b >> reloads-b"))
			g.resource("c", showX)
			g.start()
			g.untilFile("reloads-b", "1")
			g.node.Set(selfAt(2, `{"x":"2"}`))
			g.untilFile("reloads-b", "12")
			g.expectFile("out/c", "2")
			g.expectFile("out/a", "1")
			g.expectClaims()
			g.open("a")
			g.untilClaim("/self applied 2")
			g.expectFile("reloads-a", "12")
		})
	}
}

func TestAReloadThatIsAlwaysDueLetsTheOthersRun(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1","y":"1"}`))
	g.resource("a", showX, reloadCmd(g.gate("a")+"; printf a >> reloads"))
	g.resource("b", showY, reloadCmd("printf b >> reloads"))
	g.resource("c", showX)
	g.watch()
	g.untilFile("a.reached", "")
	g.node.Set(selfAt(2, `{"x":"2","y":"1"}`))
	g.untilFile("out/c", "2")
	g.open("a")
	g.untilClaim("/self applied 2")
	g.expectFile("reloads", "aba")
}

func TestAVersionIsClaimedWhileTheNextOneReloads(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.timing.slowReload = 0
	g.gate("2")
	g.resource("a", showX, reloadCmd(strings.ReplaceAll(g.gate("1"), "1.", "$(cat out/a).")))
	g.resource("b", showX)
	g.watch()
	g.untilFile("1.reached", "")
	g.node.Set(selfAt(2, `{"x":"2"}`))
	g.untilFile("out/b", "2")
	g.open("1")
	g.untilClaim("/self applied 1")
	g.expectNoClaim("2")
	g.open("2")
	g.untilClaim("/self applied 2")
}

func TestAFailedReloadOfAnEarlierVersionDoesNotFailItsUndo(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"bad"}`))
	g.timing.slowReload = 0
	g.resource("a", showX, reloadCmd(g.gate("a")+"; grep -q good out/a"))
	g.resource("b", showX)
	g.watch()
	g.untilFile("a.reached", "")
	g.node.Set(selfAt(2, `{"x":"good"}`))
	g.untilFile("out/b", "good")
	g.open("a")
	g.untilClaim("/self applied 2")
	g.expectNoClaim("reload", "applied 1")
}

func TestAResourceWritesTheTemplateOfAnother(t *testing.T) {
	for _, writer := range []string{"a", "z"} {
		t.Run(writer, func(t *testing.T) {
			g := newGuest(t, twoPathsAt(1, "1"))
			g.resourceAt("/role", "m", "", reloadCmd("cat out/m >> reloads"))
			g.must(os.Remove("templates/m"))
			g.writer(writer, "templates/m", showX+"-{{`"+showX+"`}} ")
			g.watch()
			g.untilClaim("/self applied 1")
			next := twoPathsAt(2, "1")
			next.Root = strings.Replace(next.Root, "1", "2", 1)
			g.node.Set(next)
			g.untilClaim("/self applied 2")
			g.expectFile("reloads", "1-1 2-1 ")
			g.expectNoClaim("render")
		})
	}
}

func TestAReloadWritesTheTemplateOfAnotherResource(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, reloadCmd("cp out/a templates/b"))
	g.resource("b", "")
	g.must(os.Remove("templates/b"))
	g.must(g.once())
	g.node.Set(selfAt(2, `{"x":"22"}`))
	g.must(g.once())
	g.expectFile("out/b", "22")
}

func TestLaterResourcesSeeWhatAReloadHasDone(t *testing.T) {
	const showFlag = `{{fileExists "flag"}}`
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showFlag)
	g.resource("b", showFlag, reloadCmd("touch flag; rm out/d; printf edited > out/b; printf b >> reloads"))
	g.resource("c", showFlag, reloadCmd("cat out/c >> reloads"))
	g.resource("d", showX)
	g.must(g.once())
	g.expectFile("reloads", "btrue")
	g.expectFile("out/d", "1")
	// As with confd, the earlier files and the reload's own wait for the next round.
	g.expectFile("out/a", "false")
	g.expectFile("out/b", "edited")
}

func TestReloadsThatEditTheirOwnFilesDoNotRepeatEachOther(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	for name, service := range map[string]string{"1a": "a", "2b": "b", "3a": "a", "4b": "b"} {
		g.resource(name, showX, reloadCmd("echo | tee out/*"+service+"; printf "+service+" >> reloads; test -e ready || ! touch ready"))
	}
	g.must(g.once())
	// The first attempt of a has failed.
	g.expectFile("reloads", "aba")
}

func TestAWrittenResourceFileIsPartOfTheVersion(t *testing.T) {
	g := newGuest(t, twoPathsAt(1, "x"))
	g.writer("a", "conf.d/made.toml", "[template]\ndest = 'out/made'\nkeys = ['/role/"+showX+"']", reloadCmd("cat out/made >> reloads"))
	g.must(g.once())
	g.expectFile("reloads", "x")

	// A version that breaks the resource file fails, and keeps no later agent process from correcting it.
	g.node.Set(twoPathsAt(2, "'"))
	g.mustFail(g.once())
	g.untilClaim("/self render 2")
	g.node.Set(twoPathsAt(3, "x"))
	g.must(g.once())
	g.untilClaim("/self applied 3")
}

func TestResourcesThatWriteEachOtherForEverFail(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.writer("a", "conf.d/a.toml", "[template]\nsrc = 'a'\ndest = 'conf.d/a.toml'\nreload_cmd = ': {{datetime.UnixNano}}'")
	g.mustFail(g.once())
	g.untilLog("in a cycle")
}

func TestAHangupReadsTheResourcesAgain(t *testing.T) {
	for name, isWatch := range map[string]bool{"watch": true, "interval": false} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, twoPathsAt(1, "1"))
			g.settings.Watch = isWatch
			g.start()
			g.resource("a", showX)
			g.hangups <- syscall.SIGHUP
			g.untilClaim("/self applied 1")

			g.write("conf.d/b.toml", "broken")
			g.write("out/a", "edited")
			g.hangups <- syscall.SIGHUP
			g.untilLog("keeping the previous resources")
			g.untilFile("out/a", "1")

			g.must(os.Remove("conf.d/a.toml"))
			g.resourceAt("/role", "b", showX)
			g.hangups <- syscall.SIGHUP
			g.untilClaim("/role applied 1")
			g.node.Set(twoPathsAt(2, "2"))
			g.hangups <- syscall.SIGHUP
			g.untilClaim("/role applied 2")
			g.expectFile("out/a", "1")
			g.expectNoClaim("/self applied 2", "render")
		})
	}
}

func TestAModeWithoutALeadingZeroIsOctalUnlessOnlyDecimalMakesSense(t *testing.T) {
	modes := map[string]os.FileMode{
		"0644": 0o644, "0420": 0o420, "755": 0o755, "644": 0o644, "600": 0o600, "604": 0o604, "440": 0o440, "400": 0o400, "4755": 0o755,
		"420": 0o644, "416": 0o640, "384": 0o600, "493": 0o755, "256": 0o400,
	}
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	for text := range modes {
		g.resource(text, showX, "mode = '"+text+"'")
	}
	g.must(g.once())
	for text, want := range modes {
		stat, err := os.Stat("out/" + text)
		if g.must(err); stat.Mode() != want {
			t.Errorf("%s gives %s; want %s", text, stat.Mode(), want)
		}
	}
}

func TestWarnsOfALinkedFolder(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("b", showX, `mode = "0755"`)
	g.write("conf.d/real/notes", "")
	g.must(os.Symlink("real", "conf.d/inner"))
	g.must(os.Symlink("../templates", "conf.d/outer"))
	a := g.agent()
	folder, err := config.LoadFolder(g.settings)
	g.must(err)
	a.use(folder)
	for part, want := range map[string]int{"level=WARN": 1, "link=conf.d/outer": 1} {
		if got := g.log.count(part); got != want {
			t.Errorf("%s is logged %d times", part, got)
		}
	}
}
