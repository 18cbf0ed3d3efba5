// Package fakenode imitates the metadata port of a node on loopback, for tests.
package fakenode

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// State is what a node has, and how it behaves.
type State struct {
	Version uint64
	// The whole tree as JSON.
	Root  string
	Stale bool
	// The member `access` of the envelope. Default "own".
	Access string
	// The node looks current, but fails linearizable reads.
	CutOff bool
	// The session token that the node requires, if any.
	Token string
	// The node acts as if behind OpenStack's metadata proxy, which drops the headers in both directions.
	Neutron bool
	// If set, it responds in place of the node.
	Handler http.HandlerFunc
}

// Node records the requests that it gets.
type Node struct {
	URL      string
	mutex    sync.Mutex
	state    State
	changed  chan struct{}
	requests []*url.URL
}

// Start runs a node until the test ends.
func Start(t *testing.T, state State) *Node {
	node := &Node{state: state, changed: make(chan struct{})}
	server := httptest.NewServer(node)
	node.URL = server.URL
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return node
}

// Set replaces the state, and ends the long polls.
func (n *Node) Set(state State) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	close(n.changed)
	n.state, n.changed = state, make(chan struct{})
}

// Requests returns the targets of all requests so far.
func (n *Node) Requests() []*url.URL {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return slices.Clone(n.requests)
}

// Claims returns what clients have reported as applied or failed, like "/self applied 3" and "/self check 4".
func (n *Node) Claims() (claims []string) {
	for _, target := range n.Requests() {
		if query := target.Query(); query.Has("applied") {
			claims = append(claims, target.Path+" applied "+query.Get("applied"))
		} else if query.Has("failed") {
			claims = append(claims, target.Path+" "+query.Get("step")+" "+query.Get("failed"))
		}
	}
	return claims
}

func (n *Node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mutex.Lock()
	n.requests = append(n.requests, r.URL)
	state, changed := n.state, n.changed
	n.mutex.Unlock()
	query := r.URL.Query()
	if state.Handler == nil && query.Get("prev_version") == fmt.Sprint(state.Version) {
		seconds, _ := strconv.ParseFloat(query.Get("timeout"), 64)
		select {
		case <-changed:
		case <-time.After(time.Duration(seconds * float64(time.Second))):
		case <-r.Context().Done():
		}
		n.mutex.Lock()
		state = n.state
		n.mutex.Unlock()
	}
	state.answer(w, r)
}

func (s State) answer(w http.ResponseWriter, r *http.Request) {
	if s.Neutron {
		r.Header = nil
	}
	switch {
	case s.Handler != nil:
		s.Handler(w, r)
	case r.Method == http.MethodPut && r.Header.Get("X-Metad-Token-TTL-Seconds") != "":
		fmt.Fprint(w, s.Token)
	case s.Token != "" && r.Header.Get("X-Metad-Token") != s.Token:
		http.Error(w, "token needed", http.StatusUnauthorized)
	case s.Stale && r.Header.Get("X-Metad-Stale") == "refuse", (s.Stale || s.CutOff) && r.URL.Query().Has("consistency"):
		http.Error(w, "no leader", http.StatusServiceUnavailable)
	default:
		s.sendValue(w, r)
	}
}

func (s State) sendValue(w http.ResponseWriter, r *http.Request) {
	var body any
	if err := json.Unmarshal([]byte(s.Root), &body); err != nil {
		panic(err)
	}
	for name := range strings.FieldsFuncSeq(r.URL.Path, func(c rune) bool { return c == '/' }) {
		tree, _ := body.(map[string]any)
		body = tree[name]
	}
	status := http.StatusOK
	if body == nil {
		status = http.StatusNotFound
	}
	w.Header().Set("Content-Type", "application/json")
	if !s.Neutron {
		w.Header().Set("X-Metad-Version", fmt.Sprint(s.Version))
		w.Header().Set("X-Metad-Envelope", "true")
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"version": s.Version, "stale": s.Stale, "access": cmp.Or(s.Access, "own"), "value": body})
}

// Until waits for a condition, and fails the test if it does not come.
func Until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("gave up waiting for %s", what)
		}
	}
}
