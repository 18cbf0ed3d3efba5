package agent

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
	timing   timing
	log      logBuffer
}

var quick = client.Backoff{First: 5 * time.Millisecond, Max: 20 * time.Millisecond}

// With it, only the retries that come at once can happen in a test.
var never = client.Backoff{First: time.Hour, Max: time.Hour}

type logBuffer struct {
	sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(line []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.text.Write(line)
}

func (l *logBuffer) count(part string) int {
	l.Lock()
	defer l.Unlock()
	return strings.Count(l.text.String(), part)
}

func selfAt(version uint64, value string) fakenode.State {
	return fakenode.State{Version: version, Root: `{"self":` + value + `}`}
}

func newGuest(t *testing.T, state fakenode.State) *guest {
	t.Chdir(t.TempDir())
	settings := config.Settings{ConfDir: ".", StateDir: "state", CommandTimeout: time.Minute, IntervalSeconds: 600}
	return &guest{T: t, node: fakenode.Start(t, state), settings: settings, hangups: make(chan os.Signal, 1), timing: timing{quick, time.Minute, time.Minute, time.Minute, time.Minute}}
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
	nodes, err := client.New(client.Options{Nodes: []string{g.node.URL}, Backoff: quick})
	g.must(err)
	g.Cleanup(nodes.Close)
	a, err := New(g.settings, nodes, slog.New(slog.NewTextHandler(io.MultiWriter(g.Output(), &g.log), nil)), &g.out)
	g.must(err)
	a.timing = g.timing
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
	g.Cleanup(func() {
		closed, _ := filepath.Glob("*.closed")
		for _, name := range closed {
			_ = os.Remove(name)
		}
		stop()
	})
	return stop
}

func (g *guest) watch() (stop func()) {
	g.settings.Watch = true
	return g.start()
}

// gate returns a command that waits until the gate is open. The file NAME.reached tells that it does.
func (g *guest) gate(name string) string {
	g.write(name+".closed", "")
	return "touch " + name + ".reached; while test -e " + name + ".closed; do sleep 0.01; done"
}

func (g *guest) open(gate string) {
	g.must(os.Remove(gate + ".closed"))
}

func (g *guest) untilFile(name, want string) {
	g.Helper()
	fakenode.Until(g.T, name+" to have "+want, func() bool {
		got, err := os.ReadFile(name)
		return err == nil && string(got) == want
	})
}

func (g *guest) untilLog(part string) {
	g.Helper()
	fakenode.Until(g.T, part, func() bool { return g.log.count(part) > 0 })
}

func (g *guest) expectNoClaim(parts ...string) {
	g.Helper()
	for _, claim := range g.node.Claims() {
		if slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(claim, part) }) {
			g.Fatalf("claimed %q", claim)
		}
	}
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
