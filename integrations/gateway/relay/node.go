package relay

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// One change ends the long polls of all guests, and each asks again at once.
	maxIdleConnections = 512
	// A node closes an idle connection after 75 seconds.
	maxIdleTime = 30 * time.Second
	// A learner may be less trusted than the hypervisor.
	maxResponseHeadBytes = 64 << 10
)

var (
	errNoGateways = errors.New("serves no gateways; upgrade it to 0.6.0 or later, and check that this is its manage port")
	errEvicted    = errors.New("was left for a healthier node")
	errSilent     = errors.New("does not answer")
)

// notTaken is a failure before a node has looked at a request.
type notTaken struct{ error }

func (e notTaken) Unwrap() error { return e.error }

// node has the connections to one node. It does not use http.Transport, which repeats requests by its own rules, and
// passes each one through two more goroutines.
type node struct {
	url, address string
	secure       *tls.Config
	state        atomic.Pointer[nodeState]
	// Asks for a probe before its time.
	wake chan struct{}
	// Whether a report is on its way.
	isReporting atomic.Bool

	mutex sync.Mutex
	// The oldest first.
	idle []*nodeConn
	// Ends when open requests should move to a healthier node, and is then replaced.
	stay    context.Context
	endStay context.CancelFunc
}

type nodeConn struct {
	*tls.Conn
	reader *bufio.Reader
	// Below reader. It limits the head of a response.
	source    io.LimitedReader
	idleSince time.Time
}

// abort closes without TLS's farewell, which could wait for a node that hangs.
func (c *nodeConn) abort() {
	c.NetConn().Close()
}

func newNode(u *url.URL, secure *tls.Config) *node {
	n := &node{url: "https://" + u.Host, secure: secure, wake: make(chan struct{}, 1)}
	n.address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
	n.state.Store(&nodeState{health: unknown})
	n.stay, n.endStay = context.WithCancel(context.Background())
	return n
}

// exchange sends a request, and returns as soon as the response can be passed on. New connections are charged to `payer`.
// Without one, the request is the gateway's own, and stays at this node whatever its health.
func (n *node) exchange(ctx context.Context, r *request, l *limits, payer *bucket) (*response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	unwatch := func() bool { return false }
	// A POST can't move, so it gets its full time here.
	if payer != nil && r.method != http.MethodPost {
		n.mutex.Lock()
		unwatch = context.AfterFunc(n.stay, func() { cancel(errEvicted) })
		n.mutex.Unlock()
	}
	got, err := n.send(ctx, r, l, payer)
	// Only a stream must still move. Any other response ends by itself.
	if err != nil || !got.isStream() {
		unwatch()
	}
	if err != nil {
		cancel(nil)
		return nil, err
	}
	got.onClose = func() {
		unwatch()
		cancel(nil)
	}
	return got, nil
}

func (n *node) send(ctx context.Context, r *request, l *limits, payer *bucket) (*response, error) {
	// The node may have closed an idle connection. Only a request that can be repeated takes that risk.
	if r.isRepeatable {
		if conn := n.takeIdle(); conn != nil {
			got, err := n.sendOver(ctx, conn, r, l)
			if err == nil || ctx.Err() != nil || errors.Is(err, errSilent) {
				return got, err
			}
		}
	}
	conn, err := n.dial(ctx, r.within(l.dialTimeout))
	if payer != nil && !errors.Is(err, syscall.ECONNREFUSED) {
		payer.charge(handshakeCost)
	}
	if err != nil {
		return nil, notTaken{explain(ctx, err)}
	}
	return n.sendOver(ctx, conn, r, l)
}

func (n *node) sendOver(ctx context.Context, conn *nodeConn, r *request, l *limits) (*response, error) {
	got := &response{node: n, conn: conn, limits: l, keepConn: context.AfterFunc(ctx, conn.abort)}
	timeout := l.responseTimeout
	if r.isHeld {
		timeout = l.holdTimeout
	}
	conn.SetDeadline(time.Now().Add(r.within(timeout)))
	_, err := conn.Write(r.wire)
	if err == nil {
		conn.source.N = maxResponseHeadBytes
		got.Response, err = http.ReadResponse(conn.reader, &http.Request{Method: r.method})
		conn.source.N = math.MaxInt64
	}
	if err == nil {
		err = got.readIfSmall()
	}
	if err != nil {
		got.close()
		return nil, explain(ctx, err)
	}
	return got, nil
}

func (n *node) dial(ctx context.Context, timeout time.Duration) (*nodeConn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: timeout}, Config: n.secure}
	dialed, err := dialer.DialContext(ctx, "tcp", n.address)
	if err != nil {
		// Go has no type for the alerts of a peer. This is no_application_protocol.
		if remote, ok := errors.AsType[*net.OpError](err); ok && remote.Err.Error() == tls.AlertError(120).Error() {
			return nil, errNoGateways
		}
		if errors.Is(err, io.EOF) {
			return nil, errors.New("closed the connection; `metadctl status` shows whether it is a member that serves")
		}
		return nil, err
	}
	conn := &nodeConn{Conn: dialed.(*tls.Conn)}
	if conn.ConnectionState().NegotiatedProtocol != protocol {
		conn.abort()
		return nil, errNoGateways
	}
	conn.source.R = conn.Conn
	conn.reader = bufio.NewReaderSize(&conn.source, 2048)
	return conn, nil
}

// explain replaces the errors that only say how the gateway ended an exchange.
func explain(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return errSilent
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("closed the connection")
	}
	return err
}

func (n *node) takeIdle() *nodeConn {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	last := len(n.idle) - 1
	if last < 0 {
		return nil
	}
	conn := n.idle[last]
	n.idle = slices.Delete(n.idle, last, last+1)
	return conn
}

func (n *node) putIdle(conn *nodeConn) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if len(n.idle) >= maxIdleConnections {
		conn.abort()
		return
	}
	conn.idleSince = time.Now()
	n.idle = append(n.idle, conn)
}

// closeIdle closes the connections that have been idle for at least this long.
func (n *node) closeIdle(age time.Duration) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.idle = slices.DeleteFunc(n.idle, func(conn *nodeConn) bool {
		isOld := time.Since(conn.idleSince) >= age
		if isOld {
			conn.abort()
		}
		return isOld
	})
}

// evict ends the requests that wait for this node, and its streams.
func (n *node) evict() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.endStay()
	n.stay, n.endStay = context.WithCancel(context.Background())
}
