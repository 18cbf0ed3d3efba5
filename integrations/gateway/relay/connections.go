package relay

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// A node closes an idle connection after 75 seconds.
	maxIdleTime = 30 * time.Second
	// A learner may be less trusted than the hypervisor.
	maxResponseHeadBytes = 64 << 10
	// The most that waits here for a guest that reads slowly. A node allows 4,096 streams on a connection. So all of
	// them together can't use up the connection's window, which would stall the other guests.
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
		if conn := p.reserveOpen(r); conn != nil {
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
			conn, err := p.dialFor(ctx, own, l, payer)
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

func (p *pool) reserveOpen(r *request) *nodeConn {
	for _, conn := range p.conns {
		// A node closes an idle HTTP/1.1 connection without notice. Only a request that can be repeated takes that risk.
		if (conn.isShared || r.isRepeatable) && conn.Err() == nil && conn.Reserve() == nil {
			conn.usedAt = time.Now()
			return conn
		}
	}
	return nil
}

// dialFor returns a new connection, reserved. Those who wait for it share its failure, unless only its request has ended.
func (p *pool) dialFor(ctx context.Context, own *dialing, l *limits, payer *bucket) (*nodeConn, error) {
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
		p.conns, p.isOldRelease = append(p.conns, conn), !conn.isShared
	} else if ctx.Err() == nil {
		own.err = err
	}
	close(own.done)
	return conn, err
}

func (p *pool) dial(ctx context.Context, l *limits) (*nodeConn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: l.dialTimeout}, Config: p.secure}
	dialed, err := dialer.DialContext(ctx, "tcp", p.address)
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
	conn, err := transport.NewClientConn(context.Background(), "http", p.address)
	if err != nil {
		secured.Close()
		return nil, err
	}
	return &nodeConn{conn, chosen == protocol, time.Now()}, nil
}

// abruptConn closes without TLS's farewell, which could wait for a node that hangs.
type abruptConn struct{ *tls.Conn }

func (c abruptConn) Close() error { return c.NetConn().Close() }

// closeIdle closes the connections without a request that have got none for at least this long. Probes keep one in use.
func (p *pool) closeIdle(age time.Duration) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.conns = slices.DeleteFunc(p.conns, func(conn *nodeConn) bool {
		isDone := conn.Err() != nil || conn.InFlight() == 0 && time.Since(conn.usedAt) >= age
		if isDone {
			conn.Close()
		}
		return isDone
	})
}
