package agent

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"metad/integrations/agent/config"
	"metad/integrations/internal/fakenode"
)

const showX = `{{getv "/x"}}`

func TestAFailedCheckKeepsTheFileUntilTheUndo(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"good"}`))
	g.resource("a", showX)
	g.resource("b", showX, `check_cmd = "grep -q good {{.src}}"`, `reload_cmd = "cat out/b >> reloads"`)
	stop := g.watch()
	g.untilClaim("/self applied 1")
	g.node.Set(selfAt(2, `{"x":"bad"}`))
	g.untilClaim("/self check 2")
	g.expectFile("out/a", "bad")
	g.expectFile("out/b", "good")
	g.node.Set(selfAt(3, `{"x":"good"}`))
	g.untilClaim("/self applied 3")
	g.node.Set(selfAt(4, `{"x":"good"}`))
	g.untilClaim("/self applied 4")
	stop()
	g.expectFile("reloads", "good")
	g.expectFiles("out/*", "out/a", "out/b")
}

func TestOnlyARemovalEmptiesAFile(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1","ssh":{"ann":"key"}}`))
	g.write("templates/keys", `{{range getvs "/*"}}{{.}}{{end}}`)
	g.write("conf.d/keys.toml", "[template]\nprefix='/self/ssh'\nkeys=['/']\nsrc='keys'\ndest='keys'")
	g.watch()
	g.untilClaim("/self applied 1")
	g.node.Set(fakenode.State{Handler: http.NotFound})
	g.untilMoreRequests(3)
	g.node.Set(withAccess(2, "none", `{}`))
	g.untilClaim("/self render 2")
	g.expectFile("keys", "key")
	g.node.Set(selfAt(3, `{"x":"1"}`))
	g.untilClaim("/self applied 3")
	g.expectFile("keys", "")
}

func TestARootWithoutSelfKeepsTheFile(t *testing.T) {
	g := newGuest(t, withAccess(1, "none", `{"site":"a"}`))
	g.write("templates/a", `{{getvs "/self/*"}}`)
	g.write("conf.d/a.toml", "[template]\nkeys=['/self','/site']\nsrc='a'\ndest='a'")
	g.mustFail(g.once())
	g.expectFiles("a")
}

func TestAFailedRenderKeepsTheFile(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"y":"1"}`))
	g.resource("a", "start"+showX)
	g.write("out/a", "old")
	g.mustFail(g.once())
	g.expectFile("out/a", "old")
	g.expectClaims("/self render 1")
}

func TestAStaleAnswerAfterAStartOnlyCreatesFiles(t *testing.T) {
	g := newGuest(t, fakenode.State{Version: 1, Root: `{"self":{"x":"stale"}}`, Stale: true})
	g.resource("a", showX)
	g.resource("b", showX)
	g.write("out/a", "newer")
	g.mustFail(g.once())
	g.expectFile("out/a", "newer")
	g.expectFile("out/b", "stale")
	g.expectClaims()

	g.watch()
	g.untilMoreRequests(2)
	g.expectClaims()
	g.node.Set(selfAt(1, `{"x":"stale"}`))
	g.untilClaim("/self applied 1")
	g.expectFile("out/a", "stale")
	g.node.Set(fakenode.State{Version: 2, Root: `{"self":{"x":"later"}}`, Stale: true})
	g.untilClaim("/self applied 2")
	g.expectFile("out/a", "later")
}

func TestAFailedReloadIsTriedAgain(t *testing.T) {
	for name, isWatch := range map[string]bool{"watch": true, "interval": false} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.resource("a", showX, `reload_cmd = "test -e ready"`)
			g.settings.Watch = isWatch
			g.start()
			g.untilClaim("/self reload 1")
			g.write("ready", "")
			g.untilClaim("/self applied 1")
			g.expectFiles("state/*", "state/registered")
		})
	}
}

func TestAReloadIsDueAfterARestartEvenWithoutANode(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, `reload_cmd = "test -e ready && echo >> reloads"`)
	g.mustFail(g.once())
	g.write("ready", "")
	g.node.Set(fakenode.State{Handler: http.NotFound})
	g.mustFail(g.once())
	g.expectFile("reloads", "\n")
	g.node.Set(selfAt(1, `{"x":"1"}`))
	g.must(g.once())
	g.expectFile("reloads", "\n")
	g.expectClaims("/self reload 1", "/self applied 1")
}

func TestRunsAReloadThatAnotherRunHasLeftDue(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, `reload_cmd = "test ! -e broken && cat out/a >> reloads"`)
	a := g.agent()
	a.settings.Once = true
	g.must(a.Run(t.Context(), nil))
	g.write("broken", "")
	g.node.Set(selfAt(2, `{"x":"2"}`))
	g.mustFail(g.once())
	g.must(os.Remove("broken"))
	g.must(a.Run(t.Context(), nil))
	g.expectFile("reloads", "12")
}

func TestAnIntervalWithoutAnAnswerKeepsWhatAnotherRunHasWritten(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX)
	g.settings.IntervalSeconds = 0
	stop := g.start()
	g.untilClaim("/self applied 1")
	g.node.Set(fakenode.State{Handler: http.NotFound})
	g.untilMoreRequests(3)
	g.write("out/a", "newer")
	g.untilMoreRequests(6)
	stop()
	g.expectFile("out/a", "newer")
}

func TestReloadsWithoutAStateFolder(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, `reload_cmd = "echo >> reloads"`)
	g.write("state", "not a folder")
	g.must(g.once())
	g.expectFile("reloads", "\n")
}

func TestOnceWaitsUntilTheMachineIsRegistered(t *testing.T) {
	g := newGuest(t, withAccess(1, "none", `{}`))
	g.resource("a", showX)
	g.settings.Once, g.settings.RetryFor = true, time.Minute
	g.start()
	g.untilMoreRequests(4)
	g.node.Set(selfAt(2, `{"x":"1"}`))
	g.untilClaim("/self applied 2")
	g.expectFile("out/a", "1")
}

func TestADryRunOnlyPrints(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"new\u001b[2J\n"}`))
	g.resource("a", showX, `mode = "0600"`, `check_cmd = "touch ran"`, `reload_cmd = "touch ran"`)
	g.write("out/a", "old\n")
	g.settings.DryRun = true
	g.must(g.once())
	for _, part := range []string{"to mode 0600", "@@ -1 +1 @@\n-old\n+new\\x1b[2J\n"} {
		if !strings.Contains(g.out.String(), part) {
			t.Fatalf("%q lacks %q", g.out.String(), part)
		}
	}
	g.expectFile("out/a", "old\n")
	g.expectFiles("*", "conf.d", "out", "templates")
	g.expectClaims()
}

func TestSetsTheOwnerAndTheMode(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	given, owner := attributes{0o640, os.Geteuid(), os.Getegid()}, ""
	if os.Geteuid() == 0 {
		given.uid, given.gid, owner = 12, 34, "uid = 12\ngid = 34"
	}
	g.resource("given", showX, `mode = "0640"`, owner)
	g.write("out/given", "1")
	g.resource("kept", showX)
	g.must(os.WriteFile("out/kept", nil, 0o600))
	g.must(g.once())
	for name, want := range map[string]attributes{"given": given, "kept": {0o600, os.Geteuid(), os.Getegid()}} {
		if got, err := readDestination("out/" + name); err != nil || got.attributes != want {
			t.Errorf("%s has %v, %v; want %v", name, got, err, want)
		}
	}
}

func TestAnOwnerAndAGroupCanBeNames(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("named", showX, `owner = "daemon"`, `group = "daemon"`)
	g.resource("both", showX, `owner = "daemon"`, "uid = 12")
	g.resource("unknown", showX, `group = "no-such-group"`)
	g.mustFail(g.once())
	g.untilLog("unknown group no-such-group; create the group")
	g.expectFiles("out/unknown")
	for name, want := range map[string]attributes{"named": {0o644, 1, 1}, "both": {0o644, 12, 0}} {
		if got, err := readDestination("out/" + name); err != nil || got.attributes != want {
			t.Errorf("%s has %v, %v; want %v", name, got, err, want)
		}
	}
}

func TestADestinationThatIsAFolderFailsTheInstall(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX)
	g.write("out/a/file", "")
	g.mustFail(g.once())
	g.expectClaims("/self install 1")
}

func TestKeepsTheRejectedFileOrSkipsTheCheckOnRequest(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("a", showX, `check_cmd = "false"`)
	g.settings.KeepStageFile = true
	g.mustFail(g.once())
	g.expectFile("out/.a.rejected", "1")
	g.settings.SyncOnly = true
	g.must(g.once())
}

func TestWithoutATemplateTheFileEqualsItsKey(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"leaf":"{{a}}\n","tree":{"b":"<2>","a":"1"}}`))
	for _, name := range []string{"leaf", "tree", "missing"} {
		g.write("conf.d/"+name+".toml", "[template]\nkeys=['/self/"+name+"']\ndest='"+name+"'")
	}
	g.must(g.once())
	g.expectFile("leaf", "{{a}}\n")
	g.expectFile("tree", "{\n  \"a\": \"1\",\n  \"b\": \"<2>\"\n}\n")
	g.expectFile("missing", "")
}

func TestWatchedPaths(t *testing.T) {
	for _, c := range []struct{ src, prefix, keys, want string }{
		{"t", "/", "/self/a /self/b", "/self"},
		{"t", "/self/a", "/self/a/b", "/self"},
		{"t", "/", "/self/a /selfish", "/"},
		{"t", "/roles/web", "/roles/web/port", "/roles/web"},
		{"t", "/roles/web", "/roles/db", "/roles"},
		{"", "/", "/latest/user-data", "/latest/user-data"},
		{"", "/", "/roles/web", "/roles/web"},
		{"t", "/", "/nocloud/meta-data /self/a /latest", "/nocloud/meta-data /latest /self"},
		{"t", "/openstack/latest", "/openstack/latest/meta_data.json", "/openstack/latest/meta_data.json"},
		{"t", "/roles", "", "/roles"},
	} {
		if got := watchedPaths(config.Resource{Src: c.src, Prefix: c.prefix, Keys: strings.Fields(c.keys)}); strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
