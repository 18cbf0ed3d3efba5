package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// test/e2e/failures/endpoints.test.ts has each state of an endpoint, with real nodes.

func TestADenialIsFinalOnlyIfNoNodeKnowsBetter(t *testing.T) {
	for _, c := range []struct {
		name           string
		isFirstStale   bool
		second         []int
		status, resent int
	}{
		{"of a current node", false, []int{200}, 401, 0},
		{"of a stale node", true, []int{200}, 200, 1},
		{"of all nodes", true, []int{403}, 403, 1},
		{"while the other node waits for a leader", true, []int{503, 503, 200}, 200, 3},
	} {
		first, second := scriptedNodes{statuses: []int{401}, isStale: c.isFirstStale}, scriptedNodes{statuses: c.second, isStale: true}
		_, err := manageOf(t, time.Minute, first.start(t, "c"), second.start(t, "c")).Write(t.Context(), someWrite)
		isExpected := HasStatus(err, c.status) || (err == nil && c.status == 200)
		if !isExpected || errors.Is(err, ErrUnknownOutcome) || len(second.requests) != c.resent {
			t.Errorf("%s: %v, %q", c.name, err, second.requests)
		}
	}
}

func TestTheDenialOfAWipedNodeDoesNotHideThatTheOthersAreDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := manageOfTimed(t, time.Minute, &timedNode{isWiped: true}, &timedNode{otherTime: time.Hour}).Read(t.Context(), "/v1/data")
		if err == nil || isDenial(err) || !strings.Contains(err.Error(), "may not know the credential") || !strings.Contains(err.Error(), "127.0.1.1") {
			t.Error(err)
		}
	})
}

// timedNode lives in virtual time, and is reached through pipes.
type timedNode struct {
	cluster string
	// How long it takes for a write, and for any other request.
	writeTime, otherTime time.Duration
	stopsInBody, isWiped bool
	writes               atomic.Int32
}

func (n *timedNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	if n.isWiped {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if r.Method == http.MethodGet {
		Sleep(r.Context(), n.otherTime)
		fmt.Fprintf(w, `{"Ok": {"cluster": %q, "release": "0.11.0"}}`, n.cluster)
		return
	}
	n.writes.Add(1)
	Sleep(r.Context(), n.writeTime)
	w.Header().Set("X-Metad-Version", "7")
	if n.stopsInBody {
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}
}

type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if connection, ok := <-p; ok {
		return connection, nil
	}
	return nil, net.ErrClosed
}
func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }

func manageOfTimed(t *testing.T, timeout time.Duration, nodes ...*timedNode) *Manage {
	options := ManageOptions{Timeout: timeout}
	listeners := map[string]pipes{}
	for i, node := range nodes {
		host, listener := fmt.Sprintf("127.0.1.%d:80", i), make(pipes)
		listeners[host] = listener
		options.Nodes = append(options.Nodes, "http://"+host)
		server := &http.Server{Handler: node}
		go server.Serve(listener)
		t.Cleanup(func() { synctest.Wait(); server.Close() })
	}
	manage, err := NewManage(options)
	if err != nil {
		t.Fatal(err)
	}
	manage.client.transport.DialContext = func(_ context.Context, _, host string) (net.Conn, error) {
		near, far := net.Pipe()
		listeners[host] <- far
		return near, nil
	}
	return manage
}

func TestAHungNodeIsLeftAndASlowOneIsNot(t *testing.T) {
	const never = 24 * time.Hour
	for _, c := range []struct {
		name    string
		timeout time.Duration
		first   *timedNode
		writes  [2]int32
	}{
		{"hung", 4 * time.Second, &timedNode{writeTime: never, otherTime: never}, [2]int32{0, 1}},
		{"stops in the body", 4 * time.Second, &timedNode{stopsInBody: true}, [2]int32{1, 1}},
		{"passes only its probes", 30 * time.Second, &timedNode{writeTime: never}, [2]int32{1, 1}},
		{"passes only its probes, in a short call", 4 * time.Second, &timedNode{writeTime: never}, [2]int32{1, 1}},
		{"slow", 5 * time.Minute, &timedNode{writeTime: 2 * time.Minute, otherTime: time.Second}, [2]int32{1, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			second := &timedNode{cluster: "c"}
			c.first.cluster = "c"
			_, err := manageOfTimed(t, c.timeout, c.first, second).Write(t.Context(), someWrite)
			if writes := [2]int32{c.first.writes.Load(), second.writes.Load()}; err != nil || writes != c.writes {
				t.Errorf("%s: %v, %v", c.name, err, writes)
			}
		})
	}
}

func TestNodesOfTwoClustersGetNoWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := &timedNode{cluster: "a"}, &timedNode{cluster: "b", otherTime: time.Second}
		manage := manageOfTimed(t, time.Minute, first, second)
		for range 2 {
			_, err := manage.Write(t.Context(), someWrite)
			if err == nil || !strings.Contains(err.Error(), "list the nodes of one cluster") || first.writes.Load()+second.writes.Load() > 0 {
				t.Error(err)
			}
		}
	})
}
