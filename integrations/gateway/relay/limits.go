package relay

import (
	"fmt"
	"net"
	"sync"
	"time"
)

// limits has every bound of the relay. They are no settings; only tests change them.
type limits struct {
	// Of one guest. Each has reservedConnections for certain, and takes the others from sharedConnections.
	connections, reservedConnections, sharedConnections int64
	// Of one guest, for requests and for new connections alike.
	ratePerSecond, burst float64
	// For a guest to send a request, to send its next one, and to take one piece of a response.
	requestTimeout, idleTimeout, writeTimeout time.Duration
	// For a node to complete a handshake or to acknowledge a packet, and to send the next part of a response.
	dialTimeout, responseTimeout time.Duration
	// Longer than the highest max_wait_timeout.
	holdTimeout                 time.Duration
	probeInterval, probeTimeout time.Duration
	// The most that a node may add to probeInterval.
	maxRest time.Duration
	// For a probe while the other nodes are slow too.
	slowProbeTimeout time.Duration
	// A node must be down for this long before it is reported, and a cluster without a current voter before a lower one replaces it.
	downGrace, clusterGrace time.Duration
	// Between two tests of a new connection.
	trialInterval time.Duration
	// For all nodes to answer their first probe.
	startTimeout time.Duration
	// A connection is pinged after this much silence, and closed after as much again.
	pingTimeout time.Duration
	// A connection is replaced after this many; see nodeConn.
	lostResponses int64
	// For the answer to a boot request. boot.go has the reasons.
	bootTimeout, noCloudTimeout time.Duration
}

var defaultLimits = limits{
	connections: 128, reservedConnections: 8, sharedConnections: 2048,
	ratePerSecond: 500, burst: 5000,
	requestTimeout: 10 * time.Second, idleTimeout: 75 * time.Second, writeTimeout: 30 * time.Second,
	dialTimeout: 5 * time.Second, responseTimeout: 30 * time.Second, holdTimeout: 62 * time.Minute,
	probeInterval: time.Second, probeTimeout: 3 * time.Second, slowProbeTimeout: 15 * time.Second, pingTimeout: 10 * time.Second,
	downGrace: 20 * time.Second, clusterGrace: 30 * time.Second, trialInterval: 45 * time.Second, startTimeout: time.Second,
	maxRest: 4 * time.Second, lostResponses: 2048,
	bootTimeout: 8 * time.Second, noCloudTimeout: 30 * time.Second,
}

const (
	// With the gateway's own headers, this stays below the 16 KiB that a node accepts.
	maxHeadBytes = 12 << 10
	// Each one costs far more memory than its bytes, for as long as a long poll lasts.
	maxHeaders = 100
	// Twice the largest report.
	maxBodyBytes = 16 << 10
	// The kernel would otherwise keep megabytes for each connection that a guest does not read.
	sendBufferBytes = 128 << 10
	// A TLS handshake costs a node as much as this many requests. With a node of 0.6.0, a guest causes one with each
	// long poll that it abandons.
	handshakeCost = 20
	// A refusal takes this long, so that a guest can't keep the processor busy with them.
	refusalPause = 50 * time.Millisecond
)

// bucket is a token bucket. Its zero value is full.
type bucket struct {
	mutex sync.Mutex
	used  float64
	at    time.Time
}

// take takes one token, if there is one.
func (b *bucket) take(l *limits) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	now := time.Now()
	b.used, b.at = max(0, b.used-now.Sub(b.at).Seconds()*l.ratePerSecond), now
	if b.used+1 > l.burst {
		return false
	}
	b.used++
	return true
}

// charge takes tokens for work that is done already. It may leave a debt.
func (b *bucket) charge(tokens float64) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.used += tokens
}

// guestListener accepts only the connections that the limits of its port allow.
type guestListener struct {
	net.Listener
	port *Port
}

func (l guestListener) Accept() (net.Conn, error) {
	p := l.port
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		for !p.accepts.take(&p.relay.limits) && p.ctx.Err() == nil {
			time.Sleep(refusalPause)
		}
		guest := &guestConn{Conn: conn, port: p}
		if p.addConnection() {
			if tcp, ok := conn.(*net.TCPConn); ok {
				tcp.SetWriteBuffer(sendBufferBytes)
			}
			return guest, nil
		}
		p.relay.metrics.countResponse(tooManyConnections.status, tooManyConnections.reason)
		p.noteRefusal(tooManyConnections)
		text := tooManyConnections.text + "\n"
		fmt.Fprintf(guest, "HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\nRetry-After: 1\r\n"+
			"Content-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", len(text), text)
		conn.Close()
	}
}

func (p *Port) addConnection() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	r := p.relay
	if p.connections >= r.limits.connections {
		return false
	}
	if p.connections >= r.limits.reservedConnections && r.sharedConnections.Add(1) > r.limits.sharedConnections {
		r.sharedConnections.Add(-1)
		return false
	}
	p.connections++
	r.metrics.connections.Add(1)
	return true
}

func (p *Port) removeConnection() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.connections--
	if p.connections >= p.relay.limits.reservedConnections {
		p.relay.sharedConnections.Add(-1)
	}
	p.relay.metrics.connections.Add(-1)
}

// guestConn counts towards the limits of its port until it is closed.
type guestConn struct {
	net.Conn
	port   *Port
	closed sync.Once
}

// Write has a time limit of its own, because the one of http.Server would end long polls and streams.
func (c *guestConn) Write(data []byte) (int, error) {
	c.SetWriteDeadline(time.Now().Add(c.port.relay.limits.writeTimeout))
	return c.Conn.Write(data)
}

// CloseWrite lets http.Server deliver a refusal to a guest that is still sending.
func (c *guestConn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}

func (c *guestConn) Close() error {
	c.closed.Do(c.port.removeConnection)
	return c.Conn.Close()
}
