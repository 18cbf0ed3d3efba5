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
	"metad/integrations/internal/lookup"
)

const (
	// A node closes an idle connection after 75 seconds.
	maxIdleTime = 30 * time.Second
	// Limits the headers of a node's response. The node may be a learner, which may be less trusted than the hypervisor.
	maxResponseHeadBytes = 64 << 10
	// HTTP/2's flow control windows. The first is the most that the gateway buffers for a guest that reads slowly. A node
	// allows 4,096 streams on a connection, so all streams together fill at most half of the connection's window. Slow guests
	// therefore can't stall the others. The other half is a reserve for lost responses; see nodeConn.lostResponses.
	streamWindowBytes     = 128 << 10
	connectionWindowBytes = 1 << 30
)

// All pools share the known addresses, because a pool may be created during an outage of DNS.
var names lookup.Names

// pool has the HTTP/2 connections to one node, of which there is usually one. It does not use the pool of http.Transport, which
// repeats requests by its own rules.
type pool struct {
	address    string
	tlsConfig  *tls.Config
	handshakes *atomic.Int64

	mutex sync.Mutex
	// The oldest first.
	conns []*nodeConn
	// The dial in progress, or nil. Other requests wait for it, and share its connection.
	dialing *pendingDial
}

type nodeConn struct {
	*http.ClientConn
	socket syscall.RawConn
	usedAt time.Time
	// A retired connection gets no new requests, and is closed when its last request ends.
	isRetired bool
	// Counts responses that had begun to arrive when their request was cancelled. Go never returns their bytes to the
	// connection's flow control window. So the connection is replaced after limits.maxLostResponses of them.
	lostResponses atomic.Int64
	trace         httptrace.ClientTrace
}

func (c *nodeConn) roundTrip(ctx context.Context, r *request) (*http.Response, error) {
	resp, err := c.RoundTrip(r.outgoing(httptrace.WithClientTrace(ctx, &c.trace)))
	if err == nil {
		c.lostResponses.Add(-1)
	}
	return resp, err
}

type pendingDial struct {
	done chan struct{}
	err  error
}

// reserve returns a connection with capacity for one request, which the caller must then send. isNew tells whether the call had
// to wait for a new connection. A handshake is charged to the rate limit `guestLimit`, unless that is nil.
func (p *pool) reserve(ctx context.Context, l *limits, guestLimit *bucket) (conn *nodeConn, isNew bool, err error) {
	for {
		p.mutex.Lock()
		if conn := p.reserveOpen(l); conn != nil {
			p.mutex.Unlock()
			return conn, isNew, nil
		}
		other := p.dialing
		if other == nil {
			p.dialing = &pendingDial{done: make(chan struct{})}
			p.mutex.Unlock()
			conn, err := p.dialFor(ctx, l, guestLimit)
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

func (p *pool) reserveOpen(l *limits) *nodeConn {
	for _, conn := range p.conns {
		conn.isRetired = conn.isRetired || conn.lostResponses.Load() >= l.maxLostResponses
		if !conn.isRetired && conn.Err() == nil && conn.Reserve() == nil {
			conn.usedAt = time.Now()
			return conn
		}
	}
	return nil
}

// dialFor opens a connection, and reserves it for the request. If that fails, the requests that wait for the same dial get the
// error too, unless the cause is that this request was cancelled.
func (p *pool) dialFor(ctx context.Context, l *limits, guestLimit *bucket) (*nodeConn, error) {
	conn, err := p.dial(ctx, l, l.dialTimeout)
	if guestLimit != nil && !errors.Is(err, syscall.ECONNREFUSED) {
		guestLimit.charge(handshakeCost)
	}
	if err == nil && conn.Reserve() != nil {
		conn.Close()
		err = errClosed
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	own := p.dialing
	p.dialing = nil
	if err == nil {
		p.conns = append(p.conns, conn)
	} else if ctx.Err() == nil {
		own.err = err
	}
	close(own.done)
	return conn, err
}

// connect opens a connection unless there is a usable one, and waits longer for its handshake than a request can.
func (p *pool) connect(ctx context.Context, l *limits) error {
	p.mutex.Lock()
	isConnected := slices.ContainsFunc(p.conns, func(conn *nodeConn) bool { return !conn.isRetired && conn.Err() == nil })
	p.mutex.Unlock()
	if isConnected {
		return nil
	}
	conn, err := p.dial(ctx, l, l.slowProbeTimeout)
	if err != nil {
		return err
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.conns = append(p.conns, conn)
	return nil
}

func (p *pool) dial(ctx context.Context, l *limits, timeout time.Duration) (*nodeConn, error) {
	// Drop the connection if packets stay unacknowledged. The kernel of a slow or hung node still acknowledges them, so
	// silence means that the network path is lost, or that a firewall has forgotten the connection.
	limitUnacknowledged := func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) {
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(l.dialTimeout.Milliseconds()))
		})
	}
	dialed, err := p.dialTLS(ctx, &net.Dialer{Timeout: l.dialTimeout, Control: limitUnacknowledged}, timeout)
	if err != nil {
		// Go exports no error type for a TLS alert from the peer. Alert 120 is no_application_protocol.
		if remote, ok := errors.AsType[*net.OpError](err); ok && remote.Err.Error() == tls.AlertError(120).Error() {
			return nil, errNoGateways
		}
		if errors.Is(err, io.EOF) {
			return nil, errors.New("closed the connection during the TLS handshake; check with `metadctl status` that the node is a healthy member")
		}
		return nil, client.ExplainExpiry(err)
	}
	p.handshakes.Add(1)
	tlsConn := abruptConn{dialed}
	if tlsConn.ConnectionState().NegotiatedProtocol != protocol {
		tlsConn.Close()
		return nil, errNoGateways
	}
	// The transport gets the finished TLS connection as if it were plain TCP, because it does not know our ALPN name.
	transport := &http.Transport{
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return tlsConn, nil },
		Protocols:              new(http.Protocols),
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxResponseHeadBytes,
		HTTP2: &http.HTTP2Config{
			MaxReceiveBufferPerStream: streamWindowBytes, MaxReceiveBufferPerConnection: connectionWindowBytes,
			SendPingTimeout: l.pingTimeout, PingTimeout: l.pingTimeout, WriteByteTimeout: 2 * l.pingTimeout,
		},
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	opened, err := transport.NewClientConn(context.Background(), "http", p.address)
	if err != nil {
		tlsConn.Close()
		return nil, err
	}
	conn := &nodeConn{ClientConn: opened, usedAt: time.Now()}
	conn.socket, _ = tlsConn.NetConn().(syscall.Conn).SyscallConn()
	conn.trace.GotFirstResponseByte = func() { conn.lostResponses.Add(1) }
	return conn, nil
}

// dialTLS may use an old address of the node, because TLS verifies the node before the gateway sends its credential.
func (p *pool) dialTLS(ctx context.Context, dialer *net.Dialer, timeout time.Duration) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	plain, err := names.Dial(ctx, dialer, p.address)
	if err != nil {
		return nil, err
	}
	config := p.tlsConfig.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(p.address)
	}
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	return conn, nil
}

// abruptConn closes without sending TLS's close_notify, which could block on a node that hangs.
type abruptConn struct{ *tls.Conn }

func (c abruptConn) Close() error { return c.NetConn().Close() }

// silence returns the time since data last arrived from the node, capped at `limit`. It queries the kernel, because a gateway
// on an overloaded machine may not have read the data yet.
func (p *pool) silence(limit time.Duration) time.Duration {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, conn := range p.conns {
		conn.socket.Control(func(fd uintptr) {
			if unread, _ := unix.IoctlGetInt(int(fd), unix.SIOCINQ); unread > 0 {
				limit = 0
			} else if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				limit = min(limit, time.Duration(info.Last_data_recv)*time.Millisecond)
			}
		})
	}
	return limit
}

func (p *pool) hasRetired(conn *nodeConn) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return conn.isRetired
}

// retireAll makes the next request open a new connection.
func (p *pool) retireAll() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, conn := range p.conns {
		conn.isRetired = true
	}
}

// closeIdle closes the connections that are broken, or that have no open request and are retired or unused for `age`. It
// returns how many remain. Heartbeats or probes keep one connection in use.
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

// closeAll closes all connections, which aborts their open requests.
func (p *pool) closeAll() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, conn := range p.conns {
		conn.Close()
	}
}
