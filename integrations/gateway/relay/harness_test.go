package relay

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Only a failing test takes this long.
const never = time.Minute

const uuid = "7c9e6679-7425-40de-944b-e07fc1f90ae7"

var web = NIC{MAC: "52:54:00:00:00:13", Network: "lan", VM: "web-3"}

// fakeNode is the manage port of a node. By default it is current, and answers a guest with its own name.
type fakeNode struct {
	*httptest.Server
	name string

	mutex        sync.Mutex
	probe, guest http.HandlerFunc
	// Requests of guests.
	seen        []seenRequest
	open        int
	connections int
}

type seenRequest struct {
	*http.Request
	body string
}

func startNode(t testing.TB, name string, protocols ...string) *fakeNode {
	n := &fakeNode{name: name, probe: status(true)}
	n.guest = confirmed(http.StatusOK, name)
	n.Server = httptest.NewUnstartedServer(n)
	n.TLS = &tls.Config{NextProtos: protocols, ClientAuth: tls.RequireAnyClientCert}
	n.Config.ErrorLog = log.New(io.Discard, "", 0)
	n.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			n.update(func() { n.connections++ })
		}
	}
	// http.Server serves only connections with a protocol that it knows, or with none. So it must not see that this is TLS.
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	n.TLS.Certificates = certified.TLS.Certificates
	n.Config.Protocols = new(http.Protocols)
	n.Config.Protocols.SetUnencryptedHTTP2(true)
	n.Listener = plainListener{tls.NewListener(n.Listener, n.TLS)}
	n.Start()
	n.URL = strings.Replace(n.URL, "http:", "https:", 1)
	t.Cleanup(n.crash)
	return n
}

type plainListener struct{ net.Listener }

func (l plainListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return struct{ net.Conn }{conn}, err
}

func (n *fakeNode) update(change func()) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	change()
}

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var handler http.HandlerFunc
	if query := r.Header.Get(queryHeader); query == "status" || query == "heartbeats" {
		n.update(func() { handler = n.probe })
	} else {
		body, _ := io.ReadAll(r.Body)
		n.update(func() { handler, n.seen, n.open = n.guest, append(n.seen, seenRequest{r, string(body)}), n.open+1 })
		defer n.update(func() { n.open-- })
	}
	handler(w, r)
}

func (n *fakeNode) onGuest(handler http.HandlerFunc) { n.update(func() { n.guest = handler }) }
func (n *fakeNode) onProbe(handler http.HandlerFunc) { n.update(func() { n.probe = handler }) }
func (n *fakeNode) onAll(handler http.HandlerFunc) {
	n.update(func() { n.probe, n.guest = handler, handler })
}

func (n *fakeNode) crash() { n.Config.Close() }

func (n *fakeNode) requests() (seen []seenRequest) {
	n.update(func() { seen = slices.Clone(n.seen) })
	return seen
}

func (n *fakeNode) untilOpen(t testing.TB, count int) {
	t.Helper()
	until(t, fmt.Sprintf("%d open requests at %s", count, n.name), func() (is bool) {
		n.update(func() { is = n.open == count })
		return is
	})
}

func status(isCurrent bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		host := "null"
		if r.Header.Get(nicHeader) == web.String() {
			host = `"web-3"`
		}
		fmt.Fprintf(w, `{"name":"hv1","networks":["lan"],"barrierMs":0,"current":%t,"host":%s}`, isCurrent, host)
	}
}

// confirmed takes the names and values of further headers in turn.
func confirmed(code int, body string, headers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(nicHeader, r.Header.Get(nicHeader))
		plain(code, body, headers...)(w, r)
	}
}

func plain(code int, body string, headers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", fmt.Sprint(len(body)))
		for pair := range slices.Chunk(headers, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.WriteHeader(code)
		io.WriteString(w, body)
	}
}

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// A node that is quarantined, or has not caught up, ends the connection.
func reset(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

// stream sends the events that the test writes to the channel, until that is closed.
func stream(events <-chan string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(nicHeader, r.Header.Get(nicHeader))
		w.Header().Set("Content-Type", "text/event-stream")
		for {
			w.(http.Flusher).Flush()
			select {
			case event, isOpen := <-events:
				if !isOpen {
					return
				}
				io.WriteString(w, event)
			case <-r.Context().Done():
				return
			}
		}
	}
}

func startNodes(t testing.TB, names ...string) (nodes []*fakeNode) {
	for _, name := range names {
		nodes = append(nodes, startNode(t, name, protocol))
	}
	return nodes
}

func configFor(nodes ...*fakeNode) Config {
	key, _ := x509.MarshalPKCS8PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	config := Config{Key: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})}
	for _, n := range nodes {
		config.Nodes = append(config.Nodes, n.URL)
		config.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: n.TLS.Certificates[0].Certificate[0]})
	}
	return config
}

// newRelay returns a relay that does not probe yet, and whose time limits no loaded machine reaches.
func newRelay(t testing.TB, nodes ...*fakeNode) *Relay {
	r, err := New(configFor(nodes...))
	if err != nil {
		t.Fatal(err)
	}
	l := &r.limits
	l.requestTimeout, l.writeTimeout, l.dialTimeout, l.responseTimeout, l.probeTimeout = never, never, never, never, never
	l.bootTimeout, l.noCloudTimeout, l.slowProbeTimeout, l.pingTimeout = never, 2*never, never, never
	l.downGrace, l.clusterGrace, l.trialInterval, l.roundTripInterval = never, never, 2*never, 2*never
	l.probeInterval, l.fallbackTimeout, l.ackInterval = 5*time.Millisecond, never, 3*never
	return r
}

func run(t testing.TB, r *Relay) {
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() { r.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		group.Wait()
	})
}

func untilStates(t testing.TB, r *Relay, states ...string) {
	t.Helper()
	until(t, fmt.Sprint("the states ", states), func() bool {
		return slices.EqualFunc(r.Nodes(), states, func(n NodeState, state string) bool { return n.State == state })
	})
}

func until(t testing.TB, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(never); !condition(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

// guest is a port that prefers the nodes in their order, and the machine behind it.
type guest struct {
	*Port
	t       testing.TB
	address string
}

func openGuest(t testing.TB, r *Relay, nic NIC) guest {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := guest{r.open(nic, Facts{}, func(n *node) uint64 { return uint64(slices.Index(r.nodes(), n)) }, listener), t, listener.Addr().String()}
	t.Cleanup(g.Close)
	return g
}

type call struct {
	*net.TCPConn
	t      testing.TB
	reader *bufio.Reader
}

// send writes the text to a new connection, with CRLF for each line break.
func (g guest) send(text string) call {
	g.t.Helper()
	conn, err := net.Dial("tcp", g.address)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(never))
	c := call{conn.(*net.TCPConn), g.t, bufio.NewReader(conn)}
	c.send(text)
	return c
}

func (c call) send(text string) {
	io.WriteString(c, strings.ReplaceAll(text, "\n", "\r\n"))
}

func get(target string, headers ...string) string {
	return strings.Join(append([]string{"GET " + target + " HTTP/1.1", "Host: metad"}, headers...), "\n") + "\n\n"
}

const report = "POST /phone-home HTTP/1.1\nHost: metad\nContent-Length: 4\n\nkeys"

func (c call) head() *http.Response {
	c.t.Helper()
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	return response
}

// expect reads a response. Its body must begin with the text.
func (c call) expect(code int, text string) *http.Response {
	c.t.Helper()
	response := c.head()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != code || !strings.HasPrefix(string(body), text) {
		c.t.Fatalf("got %d %.100q (%v), want %d %.100q", response.StatusCode, body, err, code, text)
	}
	return response
}

// expectEnd fails unless the gateway closes the connection without a further byte.
func (c call) expectEnd() {
	c.t.Helper()
	rest, err := io.ReadAll(c.reader)
	if timeout, ok := err.(net.Error); len(rest) > 0 || ok && timeout.Timeout() {
		c.t.Fatalf("got %q (%v), want the end of the connection", rest, err)
	}
}

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func contains(t testing.TB, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("%q is missing in %q", part, text)
	}
}
