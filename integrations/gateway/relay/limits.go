package relay

import (
	"fmt"
	"net"
	"sync"
	"time"
)

// This file keeps one guest from exhausting the gateway or the nodes: it has the limits, and the listener that enforces them.

// limits holds the relay's limits and timeouts. Users can't configure them; only tests change them.
type limits struct {
	// A guest may have up to `connections` connections. The first reservedConnections are guaranteed. Further ones come from a
	// pool of sharedConnections for all guests.
	connections, reservedConnections, sharedConnections int64
	// The rate limit of one guest. It applies to requests and, separately, to new connections.
	ratePerSecond, burst float64
	// How long a guest may take to send a request, to begin its next request, and to accept one piece of a response.
	requestTimeout, idleTimeout, writeTimeout time.Duration
	// How long a node may take to complete a handshake or acknowledge a packet, and to send the next part of a response.
	dialTimeout, responseTimeout time.Duration
	// How long a node may be silent in a long poll or a stream. This must exceed the highest max_wait_timeout.
	holdTimeout                 time.Duration
	probeInterval, probeTimeout time.Duration
	// The time between two measurements of a round-trip time that is not steady; see delays.go.
	roundTripInterval time.Duration
	// The minimum time between two regular heartbeat acknowledgments. The nodes consider a gateway unreachable after 20 seconds,
	// and may need 10 of those seconds to tell each other that they have seen it.
	ackInterval time.Duration
	// The maximum time that a node may add to probeInterval.
	maxExtraPause time.Duration
	// How long a probe may take while no other node is much faster, and a handshake with a node that has not responded.
	slowProbeTimeout time.Duration
	// downGrace is how long a node must be down before it is reported. clusterGrace is how long the cluster in use may be
	// without a current voter before the gateway switches to a cluster with a lower version.
	downGrace, clusterGrace time.Duration
	// The time between two trial connections to a node.
	trialInterval time.Duration
	// How long requests wait at startup for the first probes of all nodes. It also limits how long Run waits for I/O on
	// members.json, at startup and at shutdown.
	startTimeout time.Duration
	// A connection is pinged after this much silence, and closed if the ping gets no reply within the same time.
	pingTimeout time.Duration
	// A connection is replaced after this many lost responses; see nodeConn.lostResponses.
	maxLostResponses int64
	// The deadlines for requests for boot files. boot.go explains them.
	bootTimeout, noCloudTimeout time.Duration
	// How long the gateway waits for a better response before it falls back to an outdated one. A node that has just lost
	// its quorum may have newer data, but first waits 4 seconds for a read barrier, so this must be longer.
	fallbackTimeout time.Duration
	// How often the long poll of an idle guest times out on the node; see renewal.go.
	idlePeriod time.Duration
	// The number of NICs whose idle polls time out at the same moment.
	idleGroupSize int
	// How long a node's response to a renewable long poll may be overdue before the gateway tells the guest to renew the poll.
	latePollGrace time.Duration
	// The time limit for reading the hypervisor's files for an inventory. A node waits 15 seconds, which include the time until
	// the next probe.
	inventoryTimeout time.Duration
}

var defaultLimits = limits{
	connections: 128, reservedConnections: 8, sharedConnections: 2048,
	ratePerSecond: 500, burst: 5000,
	requestTimeout: 10 * time.Second, idleTimeout: 75 * time.Second, writeTimeout: 30 * time.Second,
	dialTimeout: 5 * time.Second, responseTimeout: 30 * time.Second, holdTimeout: 62 * time.Minute,
	probeInterval: time.Second, probeTimeout: 3 * time.Second, slowProbeTimeout: 15 * time.Second, pingTimeout: 10 * time.Second,
	downGrace: 20 * time.Second, clusterGrace: 30 * time.Second, trialInterval: 45 * time.Second, startTimeout: time.Second,
	roundTripInterval: time.Second, maxExtraPause: 4 * time.Second, maxLostResponses: 2048, fallbackTimeout: 5 * time.Second,
	ackInterval: 4500 * time.Millisecond, idlePeriod: 5 * time.Minute, idleGroupSize: 100, latePollGrace: 2 * time.Second,
	bootTimeout: 8 * time.Second, noCloudTimeout: 30 * time.Second, inventoryTimeout: 8 * time.Second,
}

const (
	// With the gateway's own headers, this stays below the 16 KiB that a node accepts.
	maxHeadBytes = 12 << 10
	// Each header costs far more memory than its length, for as long as a long poll lasts.
	maxHeaders = 100
	// The largest body that a node takes from a guest is a boot report of 8 KiB. This is twice that size.
	maxBodyBytes = 16 << 10
	// The kernel would otherwise keep megabytes for each connection that a guest does not read.
	sendBufferBytes = 128 << 10
	// A TLS handshake costs a node as much as this many requests.
	handshakeCost = 20
	// Above a guest's rate limit, the gateway pauses this long before it refuses a request, or tries again to admit a
	// connection. So the guest can't keep the processor busy.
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

// charge takes tokens for work that is already done, even if that overdraws the bucket.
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

// Write sets a deadline for each write. The WriteTimeout of http.Server covers a whole response, and would end long polls and
// streams.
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
