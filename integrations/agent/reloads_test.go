package agent

import (
	"os"
	"strings"
	"testing"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/agent/config"
)

func TestASharedReloadGetsTheLongestTimeoutOfItsResources(t *testing.T) {
	for _, timeout := range []string{`"12h"`, `"0"`, `0`} {
		t.Run(timeout, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.settings.CommandTimeout = time.Millisecond
			slow := reloadCmd("sleep 0.1; echo >> reloads")
			g.resource("a", showX, slow)
			g.resource("b", showX, slow, "reload_timeout = "+timeout)
			g.must(g.once())
			g.expectFile("reloads", "\n")
		})
	}
}

func TestByDefaultASlowReloadIsLoggedAndNotKilled(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	defaults, err := config.Parse([]string{"-config-file", os.DevNull})
	g.must(err)
	g.settings.CommandTimeout, g.timing.lateReload = defaults.CommandTimeout, time.Millisecond
	g.resource("a", showX, reloadCmd(g.gate("a")+"; echo >> reloads"))
	if limit := g.agent().reloads[0].timeout(); limit != command.NoLimit {
		t.Fatalf("the reload is killed after %s", limit)
	}
	defer g.watch()()
	g.untilLog("reload_cmd is still running")
	g.open("a")
	g.untilFile("reloads", "\n")
}

func TestAReloadTimeoutCanBeShorterThanTheDefault(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, reloadCmd("sleep 600"), `reload_timeout = "10ms"`)
	g.mustFail(g.once())
	g.untilLog("killed after 10ms")
}

func TestAReloadWithoutATimeoutOutlivesTheAgent(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.settings.CommandTimeout = time.Millisecond
	g.resource("a", showX, reloadCmd(g.gate("a")+"; sleep 1.2; touch done"), "reload_timeout = 0")
	stop := g.watch()
	g.untilFile("a.reached", "")
	stop()
	g.open("a")
	g.untilFile("done", "")
}

func TestAReloadWithoutRetriesRunsOnceForEachChange(t *testing.T) {
	for name, isWatch := range map[string]bool{"watch": true, "interval": false} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.settings.Watch, g.settings.IntervalSeconds = isWatch, 0
			shared := reloadCmd("cat out/a >> reloads; grep -q 3 out/a")
			g.resource("a", showX, shared)
			g.resource("b", "constant", shared, "reload_retry = false")
			g.resource("c", `{{getv "/y" ""}}`, reloadCmd("true"))
			g.start()
			g.untilClaim("/self reload 1")
			g.node.Set(selfAt(2, `{"x":"1","y":"2"}`))
			g.untilClaim("/self reload 2")
			g.expectNoClaim("applied")
			g.node.Set(selfAt(3, `{"x":"3"}`))
			g.untilClaim("/self applied 3")
			g.expectFile("reloads", "13")
		})
	}
}

func TestAReloadWithoutRetriesIsNotRepeatedByTheNextProcess(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	// The listing shows that a crash during the command would leave no marker.
	g.resource("a", showX, reloadCmd("echo state/reload-* >> reloads; false"), "reload_retry = false")
	g.mustFail(g.once())
	g.must(g.once())
	g.expectFile("reloads", "state/reload-*\n")
}

func TestInvalidReloadSettingsAreRefused(t *testing.T) {
	g := newGuest(t, selfAt(1, `{}`))
	for setting, values := range map[string][]string{
		"reload_timeout": {`60`, `"60"`, `"-1s"`, `"1ns"`, `"1d"`, `""`, `false`, `"9999999h"`},
		"reload_retry":   {`"no"`, `0`},
	} {
		for _, value := range values {
			g.resource("a", showX, setting+" = "+value)
			if _, err := config.LoadFolder(g.settings); err == nil || !strings.Contains(err.Error(), setting) {
				t.Errorf("%s = %s: %v", setting, value, err)
			}
		}
	}
}

func TestAOneOffReloadRunsOnlyForNewContent(t *testing.T) {
	for name, c := range map[string]struct {
		command, setting string
		want             attributes
	}{
		"default owner":    {"chown 33:34", "", attributes{0o644, 33, 34}},
		"configured owner": {"chown 33:34", "uid = 0", attributes{0o644, 0, 34}},
		"configured mode":  {"chmod 640", `mode = "0600"`, attributes{0o600, os.Geteuid(), os.Getegid()}},
	} {
		t.Run(name, func(t *testing.T) {
			if strings.HasPrefix(c.command, "chown") && os.Geteuid() != 0 {
				t.Skip("needs root")
			}
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.resource("a", showX, c.setting, reloadCmd("cat out/a >> reloads; "+c.command+" out/a"), "reload_retry = false")
			g.must(g.once())
			g.must(g.once())
			if got, err := readDestination("out/a"); err != nil || got.attributes != c.want {
				t.Errorf("got %v, %v; want %v", got, err, c.want)
			}
			g.node.Set(selfAt(2, `{"x":"2"}`))
			g.must(g.once())
			g.expectFile("reloads", "12")
		})
	}
}

func TestAOneOffReloadDuringARestartIsAppliedOnlyIfItSucceeds(t *testing.T) {
	for name, c := range map[string]struct {
		stopWait time.Duration
		command  string
	}{
		"succeeds after the stop": {time.Millisecond, "true"},
		"fails after the stop":    {time.Millisecond, "false"},
		"fails during the stop":   {time.Minute, "false"},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.settings.CommandTimeout = c.stopWait
			wait := g.gate("a")
			if c.stopWait == time.Minute {
				wait = "until [ -e state/stops-* ]; do sleep 0.01; done"
			}
			g.resource("a", showX, reloadCmd("echo >> reloads; "+wait+"; "+c.command), "reload_retry = false", "reload_timeout = 0")
			stop := g.watch()
			g.untilFile("reloads", "\n")
			stop()
			stop = g.watch()
			g.open("a")
			if c.command == "false" {
				g.untilClaim("/self reload 1")
				g.untilLog("the outcome is unknown")
				g.expectNoClaim("applied")
				stop()
				g.watch()
			}
			g.untilClaim("/self applied 1")
			g.expectFile("reloads", "\n")
		})
	}
}
