package client

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

func at(version uint64, value string) fakenode.State {
	return fakenode.State{Version: version, Root: fmt.Sprintf(`{"self":%q}`, value)}
}

func stale(state fakenode.State) fakenode.State {
	state.Stale = true
	return state
}

func answering(status int, body string, header ...string) fakenode.State {
	return fakenode.State{Handler: func(w http.ResponseWriter, _ *http.Request) {
		for pair := range slices.Chunk(header, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}}
}

// watchOf begins at the first node.
func watchOf(t *testing.T, nodes ...*fakenode.Node) *Watch {
	// On a busy machine, the largest answer takes longer than the default allows.
	options := Options{AttemptTimeout: 5 * time.Minute, Wait: 10 * time.Millisecond, Backoff: Backoff{time.Millisecond, time.Millisecond}}
	for _, node := range nodes {
		options.Nodes = append(options.Nodes, node.URL)
	}
	c, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	c.nodes.endpoints[0].rank = -1
	return c.Watch("/self")
}

func expectNext(t *testing.T, w *Watch, want State) {
	t.Helper()
	want.Access = AccessOwn
	if got, err := w.Next(t.Context(), Claim{}, time.Hour); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, %v; want %+v", got, err, want)
	}
}

func expectError(t *testing.T, w *Watch, part string) {
	t.Helper()
	if got, err := w.Next(t.Context(), Claim{}, time.Hour); err == nil || !strings.Contains(err.Error(), part) {
		t.Fatalf("got %+v, %v; want an error with %q", got, err, part)
	}
}

func TestFollowsEachKindOfNode(t *testing.T) {
	for name, state := range map[string]fakenode.State{"direct": {}, "neutron": {Neutron: true}} {
		t.Run(name, func(t *testing.T) {
			// This value looks like an envelope.
			state.Version, state.Root = 1, `{"self":{"version":"9","value":"a\nb"}}`
			node := fakenode.Start(t, state)
			w := watchOf(t, node)
			expectNext(t, w, State{Version: 1, Value: Tree{"version": "9", "value": "a\nb"}})
			state.Version, state.Root = 2, `{}`
			node.Set(state)
			expectNext(t, w, State{Version: 2})
			state.Stale = true
			node.Set(state)
			expectNext(t, w, State{Version: 2, Stale: true})
		})
	}
}

func TestRefusesAnswersThatAreNoState(t *testing.T) {
	const contentType, json = "Content-Type", "application/json"
	elsewhere := fakenode.Start(t, at(1, "a"))
	for part, state := range map[string]fakenode.State{
		"404 but no version":  answering(404, "<html>"),
		"200 but no version":  answering(200, "a"),
		"404, but the body":   answering(404, `{"message":"not found"}`, contentType, json),
		"200, but the body":   answering(200, `{"version":1,"stale":false,"value":null}`, contentType, json),
		"objects of strings":  answering(200, `{"version":1,"stale":false,"value":{"a":1}}`, contentType, json),
		"before 0.11.0":       answering(200, `"a"`, "X-Metad-Version", "1"),
		"upgrade the cluster": answering(404, `{"version":1,"stale":false,"value":null}`, contentType, json),
		"unknown access":      answering(404, `{"version":1,"stale":false,"access":"new","value":null}`, contentType, json),
		`503: "a\nb"`:         answering(503, "a\nb\n"),
		"302":                 answering(302, "", "Location", elsewhere.URL+"/self"),
		"larger than 64 MiB":  answering(200, strings.Repeat(" ", maxAnswerBytes+1)),
		"session token":       answering(401, ""),
	} {
		t.Run(part, func(t *testing.T) { expectError(t, watchOf(t, fakenode.Start(t, state)), part) })
	}
}

func TestLeavesANode(t *testing.T) {
	for name, state := range map[string]fakenode.State{
		"failed":  {Handler: func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }},
		"hung":    {Handler: func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }},
		"stale":   stale(at(5, "a")),
		"lagging": {Version: 4, Root: `{"self":"old"}`, CutOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			first := fakenode.Start(t, at(5, "a"))
			w := watchOf(t, first, fakenode.Start(t, at(6, "b")))
			expectNext(t, w, State{Version: 5, Value: "a"})
			first.Set(state)
			w.client.options.AttemptTimeout = time.Second
			expectNext(t, w, State{Version: 6, Value: "b"})
		})
	}
}

func TestAnUnregisteredGuestStaysWithItsNode(t *testing.T) {
	first, second := fakenode.Start(t, answering(503, "", "X-Metad-Unregistered", "true")), fakenode.Start(t, at(6, "b"))
	w := watchOf(t, first, second)
	expectError(t, w, "not registered")
	expectError(t, w, "not registered")
	first.Set(at(5, "a"))
	expectNext(t, w, State{Version: 5, Value: "a"})
	if asked := second.Requests(); len(asked) > 0 {
		t.Fatalf("the second node got %v", asked)
	}
}

func TestTakesTheNewestStaleState(t *testing.T) {
	w := watchOf(t, fakenode.Start(t, stale(at(3, "a"))), fakenode.Start(t, stale(at(5, "c"))), fakenode.Start(t, stale(at(4, "b"))))
	expectNext(t, w, State{Version: 5, Value: "c", Stale: true})
}

func TestIsStaleUntilALinearizableRead(t *testing.T) {
	node := fakenode.Start(t, fakenode.State{Version: 4, Root: `{"self":"a"}`, CutOff: true})
	w := watchOf(t, node)
	expectNext(t, w, State{Version: 4, Value: "a", Stale: true})
	expectNext(t, w, State{Version: 4, Value: "a", Stale: true})
	node.Set(at(4, "a"))
	expectNext(t, w, State{Version: 4, Value: "a"})
}

func TestGoesBackOnlyForANewCluster(t *testing.T) {
	node := fakenode.Start(t, at(9, "a"))
	w := watchOf(t, node)
	expectNext(t, w, State{Version: 9, Value: "a"})
	node.Set(stale(at(8, "old")))
	expectError(t, w, "is behind")
	node.Set(fakenode.State{Version: 8, Root: `{"self":"old"}`, CutOff: true})
	expectError(t, w, "is behind")
	node.Set(fakenode.State{Version: 2, Root: `{"self":"new"}`, Neutron: true})
	expectNext(t, w, State{Version: 2, Value: "new"})
}

func TestGetsAndRenewsAToken(t *testing.T) {
	node := fakenode.Start(t, at(1, "a"))
	w := watchOf(t, node)
	expectNext(t, w, State{Version: 1, Value: "a"})
	for i, token := range []string{"one", "one", "two"} {
		node.Set(fakenode.State{Version: uint64(i + 2), Root: `{"self":"b"}`, Token: token})
		expectNext(t, w, State{Version: uint64(i + 2), Value: "b"})
	}
	if count := strings.Count(fmt.Sprint(node.Requests()), "/latest/api/token"); count != 3 {
		t.Fatalf("asked for %d tokens", count)
	}
}

func TestSendsATokenBeforeItIsRequired(t *testing.T) {
	node := fakenode.Start(t, at(1, "a"))
	w := watchOf(t, node)
	expectNext(t, w, State{Version: 1, Value: "a"})
	node.Set(fakenode.State{Version: 2, Root: `{"self":"b"}`, Token: "one"})
	w.client.session.Load().renewAt = time.Time{}
	before := len(node.Requests())
	expectNext(t, w, State{Version: 2, Value: "b"})
	if got := node.Requests()[before:]; len(got) != 2 || got[0].Path != "/latest/api/token" {
		t.Fatal(got)
	}
}

func TestALongPollCarriesTheClaim(t *testing.T) {
	node := fakenode.Start(t, at(3, "a"))
	w := watchOf(t, node)
	for _, claim := range []Claim{{}, {Version: 3}, {}, {Version: 3, Failed: Check}} {
		if _, err := w.Next(t.Context(), claim, time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	if got := node.Claims(); !slices.Equal(got, []string{"/self applied 3", "/self check 3"}) {
		t.Fatal(got)
	}
}

func TestEscapesThePathBelowThatOfTheNode(t *testing.T) {
	node := fakenode.Start(t, fakenode.State{Version: 1, Root: `{"base":{"a %41?#ü":"x"}}`})
	node.URL += "/base/"
	expectNext(t, watchOf(t, node).client.Watch("/a %41?#ü"), State{Version: 1, Value: "x"})
}

func TestARequestEndsBeforeNeutronCutsIt(t *testing.T) {
	if options := withDefaults(Options{}); options.Wait+options.AttemptTimeout >= 30*time.Second {
		t.Fatalf("%+v", options)
	}
}
