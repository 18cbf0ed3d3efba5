package agent

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"metad/integrations/agent/config"
	"metad/integrations/client"
	"metad/integrations/internal/fakenode"
)

// guest is a temporary working directory with a node of its own.
type guest struct {
	*testing.T
	node     *fakenode.Node
	settings config.Settings
	out      bytes.Buffer
	hangups  chan os.Signal
}

func selfAt(version uint64, value string) fakenode.State {
	return fakenode.State{Version: version, Root: `{"self":` + value + `}`}
}

func newGuest(t *testing.T, state fakenode.State) *guest {
	t.Chdir(t.TempDir())
	settings := config.Settings{ConfDir: ".", StateDir: "state", CommandTimeout: time.Minute, IntervalSeconds: 600}
	return &guest{T: t, node: fakenode.Start(t, state), settings: settings, hangups: make(chan os.Signal, 1)}
}

func (g *guest) write(name, content string) {
	g.Helper()
	g.must(os.MkdirAll(filepath.Dir(name), 0o755))
	g.must(os.WriteFile(name, []byte(content), 0o644))
}

// resource adds a template for the file out/NAME.
func (g *guest) resource(name, template string, lines ...string) {
	g.resourceAt("/self", name, template, lines...)
}

func (g *guest) resourceAt(prefix, name, template string, lines ...string) {
	g.write("templates/"+name, template)
	lines = append([]string{"[template]", "prefix = '" + prefix + "'", `keys = ["/"]`, "src = '" + name + "'", "dest = 'out/" + name + "'"}, lines...)
	g.write("conf.d/"+name+".toml", strings.Join(lines, "\n"))
}

func (g *guest) agent() *Agent {
	g.Helper()
	quick := client.Backoff{First: 5 * time.Millisecond, Max: 20 * time.Millisecond}
	nodes, err := client.New(client.Options{Nodes: []string{g.node.URL}, Backoff: quick})
	g.must(err)
	g.Cleanup(nodes.Close)
	a, err := New(g.settings, nodes, slog.New(slog.NewTextHandler(g.Output(), nil)), &g.out)
	g.must(err)
	a.timing.backoff = quick
	return a
}

func (g *guest) once() error {
	a := g.agent()
	a.settings.Once = true
	return a.Run(g.Context(), nil)
}

func (g *guest) start() (stop func()) {
	a := g.agent()
	ctx, cancel := context.WithCancel(g.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = a.Run(ctx, g.hangups)
	}()
	stop = func() { cancel(); <-done }
	g.Cleanup(stop)
	return stop
}

func (g *guest) watch() (stop func()) {
	g.settings.Watch = true
	return g.start()
}

func (g *guest) untilClaim(claim string) {
	g.Helper()
	fakenode.Until(g.T, claim, func() bool { return slices.Contains(g.node.Claims(), claim) })
}

func (g *guest) untilMoreRequests(count int) {
	g.Helper()
	count += len(g.node.Requests())
	fakenode.Until(g.T, "requests", func() bool { return len(g.node.Requests()) >= count })
}

func (g *guest) expectFile(name, want string) {
	g.Helper()
	if got, err := os.ReadFile(name); err != nil || string(got) != want {
		g.Fatalf("%s has %q, %v; want %q", name, got, err, want)
	}
}

func (g *guest) expectFiles(pattern string, want ...string) {
	g.Helper()
	if got, _ := filepath.Glob(pattern); !slices.Equal(got, want) {
		g.Fatalf("found %q; want %q", got, want)
	}
}

func (g *guest) expectClaims(want ...string) {
	g.Helper()
	if got := g.node.Claims(); !slices.Equal(got, want) {
		g.Fatalf("claimed %q; want %q", got, want)
	}
}

func (g *guest) must(err error) {
	g.Helper()
	if err != nil {
		g.Fatal(err)
	}
}

func (g *guest) mustFail(err error) {
	g.Helper()
	if err == nil {
		g.Fatal("expected a failure")
	}
}
