package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// leaseNode refuses the first acquisition, grants the later ones, and passes the other requests to `other`.
func leaseNode(t *testing.T, validFor float64, other http.HandlerFunc) string {
	var acquisitions atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Metad-Version", "9")
		switch {
		case r.URL.Path == "/v1/cluster/status":
			fmt.Fprint(w, `{"Ok": {"cluster": "c", "release": "0.11.0"}}`)
		case r.Method != http.MethodPost:
			other(w, r)
		case acquisitions.Add(1) == 1:
			w.WriteHeader(http.StatusConflict)
		default:
			fmt.Fprintf(w, `{"name": "/l", "id": "7/l", "token": 7, "validFor": %g}`, validFor)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func refuseAsLost(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusPreconditionFailed)
	fmt.Fprint(w, `{"message": "lost", "details": {"remedy": "acquireLease"}}`)
}

func acquireAt(t *testing.T, ttl time.Duration, nodes ...string) (*Manage, *Lease) {
	manage, err := NewManage(ManageOptions{Nodes: nodes})
	if err != nil {
		t.Fatal(err)
	}
	lease, err := manage.Acquire(t.Context(), "/l", LeaseOptions{TTL: ttl})
	if err != nil || lease.Token != 7 {
		t.Fatal(lease, err)
	}
	return manage, lease
}

func TestLeaseFencesWritesAndIsReleased(t *testing.T) {
	requests := make(chan string, 2)
	manage, lease := acquireAt(t, time.Hour, leaseNode(t, 3600, func(w http.ResponseWriter, r *http.Request) {
		requests <- fmt.Sprint(r.Method, " ", r.RequestURI, " ", r.Header.Get("X-Metad-If-Lease"), " ", r.Header.Get("X-Metad-Lease"))
		refuseAsLost(w, r)
	}))
	_, err := manage.Write(t.Context(), Write{Method: "PUT", Path: "/v1/data/a", IfLease: lease, Lease: lease})
	if got := <-requests; !errors.Is(err, ErrLeaseLost) || got != "PUT /v1/data/a 7/l 7/l" {
		t.Error(got, err)
	}
	err = lease.Release(t.Context())
	if got := <-requests; err != nil || got != "DELETE /v1/leases/l?token=7  " || lease.Context().Err() == nil {
		t.Error(got, err)
	}
}

func TestLeaseEndsWhenRenewalsHang(t *testing.T) {
	_, lease := acquireAt(t, time.Second, leaseNode(t, 1, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	<-lease.Context().Done()
	if cause := context.Cause(lease.Context()); !errors.Is(cause, ErrLeaseLost) {
		t.Error(cause)
	}
}

func TestRenewalsLeaveANodeThatHangs(t *testing.T) {
	var hung atomic.Pointer[string]
	handler := func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			return
		}
		if hung.CompareAndSwap(nil, &r.Host); *hung.Load() == r.Host {
			<-r.Context().Done()
			return
		}
		refuseAsLost(w, r)
	}
	_, lease := acquireAt(t, 2*time.Second, leaseNode(t, 2, handler), leaseNode(t, 2, handler))
	<-lease.Context().Done()
	if cause := context.Cause(lease.Context()); !HasStatus(cause, http.StatusPreconditionFailed) {
		t.Error(cause)
	}
}

func TestRenewalsOfALongLeaseAreNotRetriedInATightLoop(t *testing.T) {
	var renewals atomic.Int32
	_, lease := acquireAt(t, 10*time.Minute, leaseNode(t, 400, func(w http.ResponseWriter, _ *http.Request) {
		renewals.Add(1)
		w.WriteHeader(http.StatusForbidden)
	}))
	time.Sleep(200 * time.Millisecond)
	lease.endLife(nil)
	if renewals.Load() > 1 {
		t.Error(renewals.Load())
	}
}

func TestALateResponseIsConfirmedByARenewal(t *testing.T) {
	var renewals atomic.Int32
	_, lease := acquireAt(t, time.Hour, leaseNode(t, 1, func(w http.ResponseWriter, r *http.Request) {
		if renewals.Add(1) == 1 {
			refuseAsLost(w, r)
		}
	}))
	if renewals.Load() != 2 || lease.Release(t.Context()) != nil {
		t.Error(renewals.Load())
	}
}

func TestAcquireWaitsOutAnOutageAfterItsFirstResponse(t *testing.T) {
	const timeout = 200 * time.Millisecond
	for name, c := range map[string]struct {
		// The node responds with these statuses, and repeats the last one.
		statuses []int
		isWaited bool
	}{
		"unavailable":        {[]int{409, 503}, true},
		"unknown outcome":    {[]int{409, hangUp}, true},
		"outage at first":    {[]int{503}, false},
		"refusal afterwards": {[]int{409, hangUp, 400}, false},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := &scriptedNodes{statuses: c.statuses}
			manage := manageOf(t, timeout, nodes.start(t, "c"))
			ctx, cancel := context.WithTimeout(t.Context(), 5*timeout)
			defer cancel()
			if _, err := manage.Acquire(ctx, "/l", LeaseOptions{TTL: time.Hour}); err == nil || (ctx.Err() != nil) != c.isWaited {
				t.Errorf("failed with %v, while the context had the error %v", err, ctx.Err())
			}
			nodes.mutex.Lock()
			defer nodes.mutex.Unlock()
			if strings.Contains(nodes.requests[0], `"wait"`) || c.isWaited && !strings.Contains(nodes.requests[1], `"wait"`) {
				t.Error(nodes.requests)
			}
		})
	}
}

func TestAcquireSucceedsAfterALongOutage(t *testing.T) {
	const timeout = 200 * time.Millisecond
	node, _ := url.Parse(leaseNode(t, 3600, func(http.ResponseWriter, *http.Request) {}))
	var outageEnd atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && !outageEnd.CompareAndSwap(0, time.Now().Add(3*timeout).UnixNano()) &&
			time.Now().UnixNano() < outageEnd.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	lease, err := manageOf(t, timeout, proxy).Acquire(t.Context(), "/l", LeaseOptions{TTL: time.Hour})
	if err != nil || lease.Token != 7 {
		t.Fatal(lease, err)
	}
	lease.endLife(nil)
}

func TestALeaseIsResumedAfterAnOutageUnlessItHasEnded(t *testing.T) {
	var status atomic.Int32
	status.Store(http.StatusServiceUnavailable)
	_, lease := acquireAt(t, time.Second, leaseNode(t, 1, func(w http.ResponseWriter, r *http.Request) {
		if status.Load() == http.StatusPreconditionFailed {
			refuseAsLost(w, r)
		} else {
			w.WriteHeader(int(status.Load()))
		}
	}))
	first := lease.Context()
	<-first.Done()
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := lease.Resume(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	status.Store(http.StatusOK)
	if err := lease.Resume(t.Context()); err != nil || lease.Context() == first {
		t.Error(err)
	}
	status.Store(http.StatusPreconditionFailed)
	<-lease.Context().Done()
	if err := lease.Resume(t.Context()); !errors.Is(err, ErrLeaseLost) {
		t.Error(err)
	}
}

func TestAWaiterKeepsOneKeyAndWithdrawsWithIt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	requests := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Metad-Version", "9")
		switch r.Method {
		case http.MethodPost:
			if requests <- r.Header.Get("X-Metad-Queue") + r.Header.Get("Idempotency-Key"); len(requests) == 2 {
				cancel()
			}
			w.WriteHeader(http.StatusConflict)
		case http.MethodDelete:
			requests <- "stay" + r.URL.Query().Get("waiter")
		default:
			fmt.Fprint(w, `{"Ok": {"cluster": "c", "release": "0.11.0"}}`)
		}
	}))
	t.Cleanup(server.Close)
	if _, err := manageOf(t, time.Minute, server).Acquire(ctx, "/l", LeaseOptions{TTL: time.Hour}); err == nil || len(requests) != 3 {
		t.Fatal(err, len(requests))
	}
	if first := <-requests; first != <-requests || first != <-requests {
		t.Error("the requests differ from", first)
	}
}

func TestADeadlineLeavesAMarginForASlewedClock(t *testing.T) {
	start := time.Now()
	if got := certainEnd(start, 12*time.Second).Sub(start); got != 11*time.Second {
		t.Error(got)
	}
}
