package agent

import (
	"os"
	"syscall"
	"testing"
)

func TestAMisspelledSettingFailsOnlyItsResource(t *testing.T) {
	for line, meant := range map[string]string{
		"mdoe": "mode", "mod": "mode", "modes": "mode", "Mide": "mode", "perms": "mode", "file_mode": "mode",
		"udi": "uid", "check-cmd": "check_cmd", "reload_command": "reload_cmd", "relaod_retry": "reload_retry",
	} {
		t.Run(line, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.write("out/a", "old")
			g.resource("a", showX, line+" = '0600'", reloadCmd("echo >> reloads"))
			g.resource("b", "b")
			g.mustFail(g.once())
			g.untilLog("a.toml: unknown setting template." + line + "; write it as " + meant)
			g.expectFile("out/a", "old")
			g.expectFile("out/b", "b")
			g.expectFiles("reloads")
			g.expectClaims("/self render 1")
		})
	}
}

func TestASettingAboveTheTableFailsItsResource(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.write("conf.d/a.toml", "mode = '0600'\n[template]\nkeys = ['/self/x']\ndest = 'out/a'")
	g.mustFail(g.once())
	g.untilLog("unknown setting mode; write it as mode in the table [template]")
	g.expectFiles("out/a")
}

func TestSettingsOfOtherForksAreIgnored(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", "a", "desc = 'x'", "output_format = 'json'", "debounce = '2s'",
		"min_reload_interval = '9s'", "[backend]", "nodes = []")
	g.must(g.once())
	g.expectFile("out/a", "a")
}

func TestResourcesWithOneDestFailUntilOneIsRemoved(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.write("out/shared", "old")
	g.must(os.Symlink("out", "link"))
	g.writer("a", "out/shared", "a")
	g.writer("b", "link/shared", "b")
	g.resource("c", "c")
	g.start()
	g.untilClaim("/self render 1")
	g.untilLog("a.toml has the same dest")
	g.untilLog("b.toml has the same dest")
	g.expectFile("out/shared", "old")
	g.expectFile("out/c", "c")
	g.must(os.Remove("conf.d/b.toml"))
	g.hangups <- syscall.SIGHUP
	g.untilFile("out/shared", "a")
}

func TestOneResourceMayHaveTwoNames(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", "a", "mode = '0600'")
	g.must(os.Symlink("a.toml", "conf.d/b.toml"))
	g.must(g.once())
	g.expectFile("out/a", "a")
}
