package client

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

// hangUp is a status of a scripted node: it closes the connection without an answer.
const hangUp = 0

// scriptedNodes answer requests with the statuses of one list, and repeat its last one.
type scriptedNodes struct {
	mutex      sync.Mutex
	statuses   []int
	isStale    bool
	retryAfter string
	// Each request's idempotency key, condition and body.
	requests []string
	targets  []string
}

func (s *scriptedNodes) start(t *testing.T, cluster string) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/cluster/status" {
			fmt.Fprintf(w, `{"Ok": {"cluster": %q, "release": "0.11.0"}}`, cluster)
			return
		}
		if r.URL.Path == "/current" {
			if s.isStale {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			return
		}
		body, _ := io.ReadAll(r.Body)
		s.mutex.Lock()
		status := s.statuses[min(len(s.requests), len(s.statuses)-1)]
		s.requests = append(s.requests, fmt.Sprint(r.Header["Idempotency-Key"], r.Header["If-Match"], string(body)))
		s.targets = append(s.targets, r.RequestURI)
		s.mutex.Unlock()
		if status == hangUp {
			panic(http.ErrAbortHandler)
		}
		if r.URL.Path != "/of-a-proxy" {
			w.Header().Set("X-Metad-Version", "7")
		}
		w.Header().Set("X-Metad-Warning", `["careful"]`)
		if s.retryAfter != "" {
			w.Header().Set("Retry-After", s.retryAfter)
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"message": "status %d"}`, status)
	}))
	t.Cleanup(server.Close)
	return server
}

func manageOf(t *testing.T, timeout time.Duration, servers ...*httptest.Server) *Manage {
	options := ManageOptions{Timeout: timeout,
		Backoff: Backoff{First: time.Millisecond, Max: 10 * time.Millisecond}}
	for _, server := range servers {
		options.Nodes = append(options.Nodes, server.URL)
	}
	manage, err := NewManage(options)
	if err != nil {
		t.Fatal(err)
	}
	return manage
}

var someWrite = Write{Method: http.MethodPut, Path: "/v1/data/a", Body: "b", IfVersion: 6}

func TestAllAttemptsOfAWriteAreEqual(t *testing.T) {
	nodes := scriptedNodes{statuses: []int{hangUp, 504, 503, 429, 502, 200}}
	manage := manageOf(t, time.Minute, nodes.start(t, "c"), nodes.start(t, "c"))
	for range 2 {
		answer, err := manage.Write(t.Context(), someWrite)
		if err != nil || answer.Version != 7 || !slices.Equal(answer.Warnings, []string{"careful"}) {
			t.Fatal(answer, err)
		}
	}
	if len(nodes.requests) != 7 || len(slices.Compact(nodes.requests)) != 2 || !strings.HasSuffix(nodes.requests[0], `["6.json"]"b"`) {
		t.Errorf("expected six equal attempts, and another key for the next write: %q", nodes.requests)
	}
}

func TestAWriteRespectsRetryAfter(t *testing.T) {
	nodes := scriptedNodes{statuses: []int{503, 200}, retryAfter: "1"}
	manage := manageOf(t, time.Minute, nodes.start(t, "c"))
	start := time.Now()
	if _, err := manage.Write(t.Context(), someWrite); err != nil || time.Since(start) < time.Second {
		t.Error("expected a success after a pause of a second:", err, time.Since(start))
	}
}

func TestAQueryIsSentOrRefused(t *testing.T) {
	nodes := scriptedNodes{statuses: []int{200}}
	manage := manageOf(t, time.Minute, nodes.start(t, "c"))
	_, readErr := manage.Read(t.Context(), "/v1/hosts?tenant=red")
	_, writeErr := manage.Write(t.Context(), Write{Method: http.MethodDelete, Path: "/v1/hosts/a?data=true"})
	if readErr == nil || writeErr == nil || errors.Is(writeErr, ErrUnknownOutcome) {
		t.Error("expected two definite failures:", readErr, writeErr)
	}
	if _, err := manage.Write(t.Context(), Write{Method: http.MethodDelete, Path: "/v1/data/a?subs=c"}); err == nil {
		t.Error("a tree's parameter was sent as a name")
	}
	if _, err := manage.Read(t.Context(), "/v1/data/a?hidden=true"); err == nil {
		t.Error("the parameter hidden was sent as a name")
	}
	for _, write := range []Write{
		{Method: http.MethodDelete, Path: "/v1/hosts/a", Query: url.Values{"data": {"true"}}},
		{Method: http.MethodDelete, Path: "/v1/data/a?subs=c", Query: url.Values{}},
		{Method: http.MethodDelete, Path: "/v1/data/a?b=c"},
		{Method: http.MethodDelete, Path: "/v1/data/why?"},
	} {
		if _, err := manage.Write(t.Context(), write); err != nil {
			t.Error(err)
		}
	}
	if !slices.Equal(nodes.targets, []string{"/v1/hosts/a?data=true", "/v1/data/a%3Fsubs=c", "/v1/data/a%3Fb=c", "/v1/data/why%3F"}) {
		t.Error(nodes.targets)
	}
}

func TestAFailedWriteSaysWhetherItMayBeApplied(t *testing.T) {
	for _, c := range []struct {
		statuses  []int
		isUnknown bool
	}{
		{[]int{400}, false},
		{[]int{507}, false},
		{[]int{503, 409}, false},
		{[]int{504, 412}, false},
		{[]int{504, 401}, true},
		{[]int{hangUp, 401}, true},
		{[]int{hangUp, hangUp, 409}, true},
	} {
		nodes := scriptedNodes{statuses: c.statuses}
		_, err := manageOf(t, time.Minute, nodes.start(t, "c")).Write(t.Context(), someWrite)
		if !HasStatus(err, c.statuses[len(c.statuses)-1]) || errors.Is(err, ErrUnknownOutcome) != c.isUnknown {
			t.Errorf("%v: %v", c.statuses, err)
		}
	}
}

func TestAPathThatExistsDoesNotEndTheDoubtAboutAnEarlierAttempt(t *testing.T) {
	for first, isUnknown := range map[int]bool{503: false, 504: true} {
		nodes := scriptedNodes{statuses: []int{first, 412}}
		_, err := manageOf(t, time.Minute, nodes.start(t, "c")).Write(t.Context(), Write{Method: http.MethodPut, Path: "/v1/data/a", IfAbsent: true})
		if !HasStatus(err, 412) || errors.Is(err, ErrUnknownOutcome) != isUnknown {
			t.Errorf("after %d: %v", first, err)
		}
	}
}

func TestAWriteThatReachesNoNodeIsNotApplied(t *testing.T) {
	server := new(scriptedNodes).start(t, "c")
	server.Close()
	_, err := manageOf(t, 50*time.Millisecond, server).Write(t.Context(), someWrite)
	if err == nil || errors.Is(err, ErrUnknownOutcome) || !strings.Contains(err.Error(), server.Listener.Addr().String()) {
		t.Error(err)
	}
}

func TestAWriteIsNotRepeatedInAnotherCluster(t *testing.T) {
	own, other := scriptedNodes{statuses: []int{504}}, scriptedNodes{statuses: []int{200}}
	manage := manageOf(t, time.Minute, own.start(t, "own"), other.start(t, "other"))
	// As if the other node had been down during the comparison.
	manage.isOneCluster.Store(true)
	_, err := manage.Write(t.Context(), someWrite)
	if !errors.Is(err, ErrUnknownOutcome) || len(other.requests) > 0 {
		t.Error(err, other.requests)
	}
}

func TestOnlyA404WithAVersionMeansMissing(t *testing.T) {
	nodes := scriptedNodes{statuses: []int{404}}
	manage := manageOf(t, time.Minute, nodes.start(t, "c"))
	if answer, err := manage.Read(t.Context(), "/v1/data/a"); err != nil || answer.Found {
		t.Error(answer, err)
	}
	if _, err := manage.Read(t.Context(), "/of-a-proxy"); !HasStatus(err, 404) {
		t.Error(err)
	}
}

func TestARefusalOfABatchCanLeaveOutItsPosition(t *testing.T) {
	for _, body := range []string{
		`{"message": "if[0]: no scope", "details": {"position": {"list": "if", "index": 0}}}`,
		`{"message": "do[1]: no scope", "details": {"position": {"list": "do", "index": 1}}}`,
		`{"message": "no scope"}`,
	} {
		if got := refusalOf(response{status: http.StatusForbidden, body: []byte(body)}).WithoutPosition(); got != "no scope" {
			t.Errorf("%s: %q", body, got)
		}
	}
}

func TestANodeThatIsTooOldGetsNoWrite(t *testing.T) {
	for _, release := range []string{"", "0.9.0", "0.10.0"} {
		node := fakenode.Start(t, answering(200, fmt.Sprintf(`{"Ok": {"cluster": "one", "release": %q}}`, release)))
		m, err := NewManage(ManageOptions{Nodes: []string{node.URL}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = m.Write(t.Context(), Write{Method: http.MethodDelete, Path: "/v1/data/a"})
		if err == nil || !strings.Contains(err.Error(), errTooOld.Error()) || len(node.Requests()) != 1 {
			t.Errorf("%q: got %v after the requests %v", release, err, node.Requests())
		}
	}
}

func TestOtherEncodingErrorsDoNotAdviseBase64(t *testing.T) {
	manage := manageOf(t, time.Second, (&scriptedNodes{statuses: []int{200}}).start(t, "c"))
	for cause, body := range map[string]any{"NaN": math.NaN(), "chan": make(chan int), "Inf": []any{"\xff", math.Inf(1)}} {
		_, err := manage.Write(t.Context(), Write{Method: "PUT", Path: "/v1/data/a", Body: body})
		if err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "base64") {
			t.Errorf("%s: %v", cause, err)
		}
	}
}

func TestAStringThatIsNotUTF8IsRefused(t *testing.T) {
	nodes := &scriptedNodes{statuses: []int{http.StatusOK}}
	manage := manageOf(t, time.Minute, nodes.start(t, "a"))
	write := func(body any) error {
		_, err := manage.Write(t.Context(), Write{Method: http.MethodPut, Path: "/v1/data/a", Body: body})
		return err
	}
	for _, body := range []any{"\xff", "\\\xff", map[string]int{"caf\xe9": 1}, []any{struct{ Name string }{"a\xc3"}}} {
		if err := write(body); err == nil || !strings.Contains(err.Error(), "invalid UTF-8") || !strings.Contains(err.Error(), "base64") {
			t.Errorf("%q: %v", body, err)
		}
	}
	if len(nodes.requests) > 0 {
		t.Fatalf("sent %q", nodes.requests)
	}
	for _, body := range []string{"\ufffd", `\ufffd`, `\\ufffd`, "北京"} {
		if err := write(body); err != nil {
			t.Errorf("%q: %v", body, err)
		}
	}
}

func TestAWriteWithAnEmptyNameIsNotSent(t *testing.T) {
	_, err := new(Manage).Write(t.Context(), Write{Method: http.MethodDelete, Path: "/v1/data/a//b"})
	if err == nil || !strings.Contains(err.Error(), "missing name") {
		t.Error(err)
	}
}

func TestAWriteWithADotNameIsNotSent(t *testing.T) {
	for _, path := range []string{"/v1/data/a/..", "/v1/data/a/../b", "/v1/data/a/."} {
		_, err := new(Manage).Write(t.Context(), Write{Method: http.MethodDelete, Path: path})
		if err == nil || !strings.Contains(err.Error(), "as a name") {
			t.Errorf("%s: %v", path, err)
		}
	}
}
