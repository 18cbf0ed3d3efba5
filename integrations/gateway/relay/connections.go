package relay

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"metad/integrations/client"
)

const (
	// A node closes an idle connection after 75 seconds.
	maxIdleTime = 30 * time.Second
	// A learner may be less trusted than the hypervisor.
	maxResponseHeadBytes = 64 << 10
	// The most that waits here for a guest that reads slowly. A node allows 4,096 streams on a connection. So all of them
	// together take only half of the connection's window, and don't stall the other guests. `lostResponses` has the rest.
	streamWindowBytes     = 128 << 10
	connectionWindowBytes = 1 << 30
)

// pool has the connections to one node: usually one with HTTP/2, or one for each open request if the node has only
// HTTP/1.1. It does not use the pool of http.Transport, which repeats requests by its own rules.
type pool struct {
	address    string
	secure     *tls.Config
	handshakes *atomic.Int64

	mutex sync.Mutex
	// The oldest first.
	conns []*nodeConn
	// Nil unless requests wait for a connection that they may share.
	dialing *dialing
	// Whether the last handshake has chosen HTTP/1.1.
	isOldRelease bool
}

type nodeConn struct {
	*http.ClientConn
	isShared bool
	usedAt   time.Time
	// It gets no more requests, and is closed after its last one.
	isRetired bool
	// Responses that have arrived, but were not returned. If a request is cancelled at that moment, Go never gives the
	// bytes of its response back to the connection's window.
	lost  atomic.Int64
	trace httptrace.ClientTrace
}

func (c *nodeConn) roundTrip(ctx context.Context, r *request) (*http.Response, error) {
	got, err := c.RoundTrip(r.outgoing(httptrace.WithClientTrace(ctx, &c.trace)))
	if err == nil {
		c.lost.Add(-1)
	}
	return got, err
}

type dialing struct {
	done chan struct{}
	err  error
}

// reserve returns a connection with room for one request, and whether that has waited for its handshake. The caller must
// send the request. A handshake is charged to `payer`, unless that is nil.
func (p *pool) reserve(ctx context.Context, r *request, l *limits, payer *bucket) (conn *nodeConn, isNew bool, err error) {
	for {
		p.mutex.Lock()
		if conn := p.reserveOpen(r, l); conn != nil {
			p.mutex.Unlock()
			return conn, isNew, nil
		}
		other := p.dialing
		if other == nil {
			own := &dialing{done: make(chan struct{})}
			if !p.isOldRelease {
				p.dialing = own
			}
			p.mutex.Unlock()
			conn, err := p.dialFor(ctx, r, own, l, payer)
			return conn, true, err
		}
		p.mutex.Unlock()
		select {
		case <-ctx.Done():
			return nil, false, ctx.Err()
		case <-other.done:
			if isNew = true; other.err != nil {
				return nil, false, other.err
			}
		}
	}
}

// suits keeps a request that can't be repeated from an idle HTTP/1.1 connection, which a node closes without notice.
func (c *nodeConn) suits(r *request) bool {
	return c.isShared || r.isRepeatable
}

func (p *pool) reserveOpen(r *request, l *limits) *nodeConn {
	for _, conn := range p.conns {
		conn.isRetired = conn.isRetired || conn.lost.Load() >= l.lostResponses
		if !conn.isRetired && conn.suits(r) && conn.Err() == nil && conn.Reserve() == nil {
			conn.usedAt = time.Now()
			return conn
		}
	}
	return nil
}

// dialFor returns a new connection, reserved. Those who wait for it share its failure, unless only its request has ended.
func (p *pool) dialFor(ctx context.Context, r *request, own *dialing, l *limits, payer *bucket) (*nodeConn, error) {
	conn, err := p.dial(ctx, l)
	if payer != nil && !errors.Is(err, syscall.ECONNREFUSED) {
		payer.charge(handshakeCost)
	}
	if err == nil && conn.Reserve() != nil {
		conn.Close()
		err = errClosed
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.dialing == own {
		p.dialing = nil
	}
	if err == nil {
		// Otherwise each such request would leave one more connection behind.
		conn.isRetired = !conn.suits(r)
		p.conns, p.isOldRelease = append(p.conns, conn), !conn.isShared
	} else if ctx.Err() == nil {
		own.err = err
	}
	close(own.done)
	return conn, err
}

func (p *pool) dial(ctx context.Context, l *limits) (*nodeConn, error) {
	// The kernel of a node that is slow or hangs still acknowledges each probe. If not, the path is lost, or a firewall
	// has forgotten the connection.
	limitUnacknowledged := func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) {
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(l.dialTimeout.Milliseconds()))
		})
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: l.dialTimeout, Control: limitUnacknowledged}, Config: p.secure}
	dialed, err := dialer.DialContext(ctx, "tcp", p.address)
	if err != nil {
		// Go has no type for the alerts of a peer. This is no_application_protocol.
		if remote, ok := errors.AsType[*net.OpError](err); ok && remote.Err.Error() == tls.AlertError(120).Error() {
			return nil, errNoGateways
		}
		if errors.Is(err, io.EOF) {
			return nil, errors.New("closed the connection; `metadctl status` shows whether it is a member that serves")
		}
		return nil, client.ExplainExpiry(err)
	}
	p.handshakes.Add(1)
	secured := abruptConn{dialed.(*tls.Conn)}
	chosen := secured.ConnectionState().NegotiatedProtocol
	if chosen != protocol && chosen != oldProtocol {
		secured.Close()
		return nil, errNoGateways
	}
	// To the transport, the connection is a plain one. It knows only the usual names of the two protocols.
	transport := &http.Transport{
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return secured, nil },
		Protocols:              new(http.Protocols),
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxResponseHeadBytes,
		HTTP2: &http.HTTP2Config{
			MaxReceiveBufferPerStream: streamWindowBytes, MaxReceiveBufferPerConnection: connectionWindowBytes,
			SendPingTimeout: l.pingTimeout, PingTimeout: l.pingTimeout, WriteByteTimeout: 2 * l.pingTimeout,
		},
	}
	transport.Protocols.SetUnencryptedHTTP2(chosen == protocol)
	transport.Protocols.SetHTTP1(chosen == oldProtocol)
	opened, err := transport.NewClientConn(context.Background(), "http", p.address)
	if err != nil {
		secured.Close()
		return nil, err
	}
	conn := &nodeConn{ClientConn: opened, isShared: chosen == protocol, usedAt: time.Now()}
	conn.trace.GotFirstResponseByte = func() { conn.lost.Add(1) }
	return conn, nil
}

// abruptConn closes without TLS's farewell, which could wait for a node that hangs.
type abruptConn struct{ *tls.Conn }

func (c abruptConn) Close() error { return c.NetConn().Close() }

// retireAll makes the next request open a new connection.
func (p *pool) retireAll() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, conn := range p.conns {
		conn.isRetired = true
	}
}

// closeIdle closes the connections without a request that have got none for at least this long. Probes keep one in use.
// It returns the number of the others.
func (p *pool) closeIdle(age time.Duration) int {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.conns = slices.DeleteFunc(p.conns, func(conn *nodeConn) bool {
		isDone := conn.Err() != nil || conn.InFlight() == 0 && (conn.isRetired || time.Since(conn.usedAt) >= age)
		if isDone {
			conn.Close()
		}
		return isDone
	})
	return len(p.conns)
}

// closeAll also ends open requests.
func (p *pool) closeAll() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, conn := range p.conns {
		conn.Close()
	}
}
