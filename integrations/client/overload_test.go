package client

import (
	"net/http"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

func overloaded(retryAfter string) fakenode.State {
	return answering(503, "busy", "X-Metad-Error", "overloaded", "Retry-After", retryAfter)
}

func TestAWatchRespectsRetryAfter(t *testing.T) {
	for name, refusal := range map[string]fakenode.State{"503": overloaded("1"), "429": answering(429, "", "Retry-After", "1")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := fakenode.Start(t, at(1, "a"))
			w := watchOf(t, node)
			expectNext(t, w, State{Version: 1, Value: "a"})
			node.Set(refusal)
			before, start := len(node.Requests()), time.Now()
			// The node refuses the long poll, and then the plain read.
			expectError(t, w, name)
			node.Set(at(2, "b"))
			// An agent without -watch calls Read in a loop.
			state, err := w.Read(t.Context(), Claim{})
			if sent := len(node.Requests()) - before; err != nil || state.Value != "b" || sent != 3 || time.Since(start) < 2*time.Second {
				t.Fatalf("got %+v, %v with %d requests after %s", state, err, sent, time.Since(start))
			}
		})
	}
}

func TestAnOverloadedNodeIsSkippedWhileOthersAreTried(t *testing.T) {
	busy, other := fakenode.Start(t, overloaded("30")), fakenode.Start(t, answering(500, "broken"))
	w := watchOf(t, busy, other)
	expectError(t, w, "busy")
	before := len(busy.Requests())
	expectError(t, w, "busy")
	other.Set(at(1, "a"))
	expectNext(t, w, State{Version: 1, Value: "a"})
	if got := busy.Requests()[before:]; len(got) > 0 {
		t.Fatalf("the overloaded node got %v", got)
	}
}

func TestAnOverloadIsNotStalenessAndOnlyTheRefusedReadIsRepeated(t *testing.T) {
	healthy := fakenode.Start(t, at(1, "a"))
	node := fakenode.Start(t, fakenode.State{Handler: func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("consistency") {
			overloaded("0").Handler(w, r)
		} else {
			healthy.ServeHTTP(w, r)
		}
	}})
	w := watchOf(t, node)
	expectError(t, w, "busy")
	before := len(node.Requests())
	expectError(t, w, "busy")
	node.Set(at(2, "b"))
	expectNext(t, w, State{Version: 2, Value: "b"})
	if got := node.Requests()[before:]; len(got) != 2 || !got[0].Query().Has("consistency") || !got[1].Query().Has("consistency") {
		t.Fatalf("expected two linearizable reads, but got %v", got)
	}
}

func TestAStaleStateIsStillReadAfterAnOverload(t *testing.T) {
	node := fakenode.Start(t, stale(at(1, "a")))
	w := watchOf(t, node)
	w.wasProofShed = true
	expectNext(t, w, State{Version: 1, Value: "a", Stale: true})
}
