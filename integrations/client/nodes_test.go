package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

// fakeName is a name whose addresses are 127.0.0.1 and the following ones. The lookup fails while it has none.
type fakeName struct{ count atomic.Int32 }

func (f *fakeName) lookUp(context.Context, string, string) (addresses []netip.Addr, err error) {
	for i := range f.count.Load() {
		addresses = append(addresses, netip.AddrFrom4([4]byte{127, 0, 0, byte(i + 1)}))
	}
	if addresses == nil {
		return nil, errors.New("no response")
	}
	return addresses, nil
}

// serveAt starts the handlers at the addresses of a fakeName, all on one port. It returns that port and the first server.
func serveAt(t *testing.T, start func(*httptest.Server), handlers ...http.Handler) (port int, first *httptest.Server) {
	for i, handler := range handlers {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.%d:%d", i+1, port))
		if err != nil {
			t.Skipf("this system has only one loopback address, or the port is in use: %v", err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler, ErrorLog: log.New(io.Discard, "", 0)}}
		start(server)
		t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
		if i == 0 {
			port, first = listener.Addr().(*net.TCPAddr).Port, server
		}
	}
	return port, first
}

// useName gives the client the addresses of the name, as if its periodic lookup had just finished.
func useName(c *Client, name *fakeName) {
	c.nodes.names.Resolver = name.lookUp
	c.nodes.update(c.nodes.endpoints[0])
}

func TestNewAddressesGetWatches(t *testing.T) {
	var handlers []http.Handler
	for i := range 6 {
		handlers = append(handlers, fakenode.Start(t, at(1, fmt.Sprint(i))))
	}
	port, _ := serveAt(t, (*httptest.Server).Start, handlers...)
	name, watches := &fakeName{}, make([]*Watch, 120)
	name.count.Store(3)
	for i := range watches {
		c, _ := New(Options{Nodes: []string{fmt.Sprintf("http://nodes.test:%d", port)}, Wait: time.Millisecond, Backoff: Backoff{1, 1}})
		t.Cleanup(c.Close)
		c.nodes.names.Resolver = name.lookUp
		watches[i] = c.Watch("/self")
	}
	nodeOf := func(w *Watch) string {
		state, err := w.Next(t.Context(), Claim{}, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return state.Value.(string)
	}
	before := map[*Watch]string{}
	for _, w := range watches {
		fakenode.Until(t, "the first lookup", func() bool { before[w] = nodeOf(w); return len(w.nodes) == 3 })
	}
	name.count.Store(6)
	moved := 0
	for _, w := range watches {
		w.client.nodes.resolveAt = time.Time{}
		after := ""
		fakenode.Until(t, "the next lookup", func() bool { after = nodeOf(w); return len(w.nodes) == 6 })
		if after >= "3" {
			moved++
		} else if after != before[w] {
			t.Errorf("a watch has moved from node %s to the old node %s", before[w], after)
		}
	}
	// The mean is 60, and the standard deviation is 5.5.
	if moved < 30 || moved > 90 {
		t.Errorf("%d of %d watches have moved", moved, len(watches))
	}
}

func TestLeavesAnAddressThatHangs(t *testing.T) {
	hung := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	metadata := fakenode.Start(t, at(1, "a"))
	good := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/self" {
			metadata.ServeHTTP(w, r)
			return
		}
		w.Header().Set("X-Metad-Version", "1")
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"Ok": {"cluster": "c", "release": "0.11.0"}}`)
	})
	port, _ := serveAt(t, (*httptest.Server).Start, hung, good)
	name := &fakeName{}
	name.count.Store(2)
	manage, _ := NewManage(ManageOptions{Nodes: []string{fmt.Sprintf("http://nodes.test:%d", port)}, AttemptTimeout: time.Second})
	c := manage.client
	t.Cleanup(c.Close)
	useName(c, name)
	for _, n := range c.nodes.known() {
		if n.rank = float64(n.address.As4()[3]); n.rank == 1 {
			manage.current.Store(n)
		}
	}
	// An outage of DNS does not remove the addresses.
	name.count.Store(0)
	if _, err := manage.Read(t.Context(), "/v1/data"); err != nil {
		t.Error(err)
	}
	fakenode.Until(t, "a state", func() bool {
		_, err := c.Watch("/self").Read(t.Context(), Claim{})
		return err == nil
	})
}

func TestHTTPSVerifiesTheNameAtEachAddress(t *testing.T) {
	node := fakenode.Start(t, at(1, "a"))
	// The certificate of httptest is for example.com and 127.0.0.1.
	port, first := serveAt(t, (*httptest.Server).StartTLS, node, node)
	roots, name := x509.NewCertPool(), &fakeName{}
	roots.AddCert(first.Certificate())
	name.count.Store(2)
	for host, isValid := range map[string]bool{"example.com": true, "other.test": false} {
		c, _ := New(Options{Nodes: []string{fmt.Sprintf("https://%s:%d", host, port)}, TLS: &tls.Config{RootCAs: roots}})
		t.Cleanup(c.Close)
		useName(c, name)
		for _, n := range c.nodes.known() {
			_, err := c.exchange(t.Context(), n, request{method: http.MethodGet, path: "/self", header: http.Header{}})
			if !n.address.IsValid() || (err == nil) != isValid || err != nil && !strings.Contains(err.Error(), "not other.test") {
				t.Errorf("%s: %v", n, err)
			}
		}
	}
}
