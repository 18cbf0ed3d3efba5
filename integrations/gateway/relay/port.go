package relay

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A port logs a problem at most this often, so that a guest can't fill the journal.
const logInterval = time.Minute

// Port is the HTTP server for one NIC of a guest. It forwards each request to the nodes.
type Port struct {
	relay *Relay
	nic   NIC
	facts atomic.Pointer[Facts]
	// Orders equally healthy nodes, so that the guest's reads don't alternate between nodes with different lags.
	rank      ranking
	server    *http.Server
	listeners []net.Listener
	// Canceled by Close.
	ctx    context.Context
	cancel context.CancelFunc
	// The rate limits for new connections and for requests.
	accepts, requests bucket
	marks             *nicMarks
	releaseMarks      func()
	// When the guest last got OpenStack's meta_data.json, or nil.
	bootBeganAt atomic.Pointer[time.Time]
	// When the guest last made a request without a lease or let a lease expire, or nil.
	activeAt atomic.Pointer[time.Time]
	// The offset within each limits.idlePeriod at which the guest's standing polls time out.
	idlePhase time.Duration

	mutex       sync.Mutex
	connections int64
	last        Answer
	loggedAt    time.Time
	// The standing polls that wait for their renewal.
	parked map[string]*standingPoll
}

// Answer describes a response to a guest. Its Time is zero before the first one.
type Answer struct {
	Time   time.Time
	Status int
	// The NIC's host according to the last response from a node. Empty if the NIC had no host.
	Host string
	// Why the gateway generated the response itself. Empty if the response came from a node.
	Problem string
	// Why the VM was not enrolled, according to the last response from a node. Empty if that response gave no reason.
	Reason string
	// The last mark that a node has given the NIC; see discovery.NIC.
	Mark string
}

// Open starts a port that attributes every connection on the listeners to this NIC. The port takes ownership of the listeners.
func (r *Relay) Open(nic NIC, facts Facts, listeners ...net.Listener) *Port {
	return r.open(nic, facts, rankFor(nic), listeners...)
}

func (r *Relay) open(nic NIC, facts Facts, rank ranking, listeners ...net.Listener) *Port {
	p := &Port{relay: r, nic: nic, rank: rank, listeners: listeners, parked: map[string]*standingPoll{}}
	p.idlePhase = r.idlePhases.next(&r.limits)
	p.SetFacts(facts)
	p.marks, p.releaseMarks = r.marks.acquire(nic.String())
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.server = &http.Server{
		Handler:                      http.HandlerFunc(p.serve),
		ReadTimeout:                  r.limits.requestTimeout,
		IdleTimeout:                  r.limits.idleTimeout,
		MaxHeaderBytes:               maxHeadBytes,
		DisableGeneralOptionsHandler: true,
		ErrorLog:                     slog.NewLogLogger(r.log.Handler(), slog.LevelWarn),
	}
	for _, listener := range listeners {
		go p.server.Serve(guestListener{listener, p})
	}
	return p
}

// Close closes the listeners and all connections, and cancels their requests to the nodes. It may be called more than once.
func (p *Port) Close() {
	p.cancel()
	p.releaseMarks()
	p.server.Close()
	// The server knows only the listeners whose goroutine has started.
	for _, listener := range p.listeners {
		listener.Close()
	}
}

// Last returns the latest response.
func (p *Port) Last() Answer {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.last
}

func (p *Port) serve(w http.ResponseWriter, incoming *http.Request) {
	if !p.requests.take(&p.relay.limits) {
		time.Sleep(refusalPause)
		p.refuse(w, incoming, tooManyRequests)
		return
	}
	request, refused := readRequest(incoming, p.nic, p.facts.Load())
	if refused != nil {
		w.Header().Set("Connection", "close")
		p.refuse(w, incoming, *refused)
		return
	}
	if request.lease == 0 && !request.isHealthCheck {
		p.activeAt.Store(new(time.Now()))
	}
	p.relay.awaitStart()
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	// The gateway can't tell a guest that has disconnected from one that has closed only its sending half, as nc does. So,
	// like a node, it cancels only long polls and streams when that happens.
	if request.isLongLived {
		defer context.AfterFunc(incoming.Context(), cancel)()
	}
	response, err := p.forwardWithDeadline(ctx, incoming, request)
	if err == errRenew {
		request.requested.keepIn(w.Header())
		w.WriteHeader(http.StatusNoContent)
		p.relay.metrics.countResponse(http.StatusNoContent, "")
		p.noteRenewal()
		return
	}
	if err != nil {
		if ctx.Err() != nil || err == errDropped {
			panic(http.ErrAbortHandler)
		}
		p.refuse(w, incoming, noNode.because(err))
		return
	}
	defer response.close()
	if err := p.prepare(response, request); err != nil {
		p.refuse(w, incoming, noNode.because(err))
		return
	}
	p.relay.metrics.countResponse(response.StatusCode, "")
	p.noteResponse(response)
	began := time.Now()
	if err := response.copyTo(w, p.marks, func() bool { return p.hasBetterNode(response.node, began) }); err != nil {
		// Abort the connection. If the response finished normally, the guest would mistake the partial body for a complete one.
		panic(http.ErrAbortHandler)
	}
}

// refusal is an error response that the gateway generates itself.
type refusal struct {
	status int
	// The label in the metrics.
	reason string
	text   string
	// For the operator only: a guest must not learn about the cluster.
	detail string
}

var (
	tooManyConnections = refusal{status: 429, reason: "connections", text: "this machine has too many open connections to the metadata service"}
	tooManyRequests    = refusal{status: 429, reason: "rate", text: "this machine sends too many requests"}
	badMethod          = refusal{status: 405, reason: "method", text: "the method must be GET, HEAD, OPTIONS, POST or PUT"}
	badTarget          = refusal{status: 400, reason: "target", text: "the path must begin with a slash, and be percent-encoded ASCII"}
	largeHead          = refusal{status: 431, reason: "headers", text: "the request's path and headers exceed the limit of 12 KiB or 100 header lines"}
	largeBody          = refusal{status: 413, reason: "body", text: "the body exceeds 16 KiB"}
	brokenBody         = refusal{status: 400, reason: "body", text: "the body is malformed, or did not arrive in time"}
	noNode             = refusal{status: 503, reason: "no_node", text: "the metadata service is unavailable; try again"}
)

func (r refusal) because(err error) refusal {
	r.detail = err.Error()
	return r
}

func (p *Port) refuse(w http.ResponseWriter, incoming *http.Request, r refusal) {
	readRequestedVersions(incoming).keepIn(w.Header())
	p.relay.metrics.countResponse(r.status, r.reason)
	p.noteRefusal(r)
	switch r.status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", "GET, HEAD, OPTIONS, POST, PUT")
	}
	http.Error(w, r.text, r.status)
}

func (p *Port) noteResponse(r *response) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.last = Answer{Time: time.Now(), Status: r.StatusCode, Host: r.host(), Reason: r.reason(), Mark: cmp.Or(r.mark(), p.last.Mark)}
}

func (p *Port) noteRenewal() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.last.Time, p.last.Status, p.last.Problem = time.Now(), http.StatusNoContent, ""
}

func (p *Port) noteRefusal(r refusal) {
	problem, now := r.text, time.Now()
	if r.detail != "" {
		problem = r.detail
	}
	p.mutex.Lock()
	p.last = Answer{Time: now, Status: r.status, Host: p.last.Host, Problem: problem, Reason: p.last.Reason, Mark: p.last.Mark}
	logs := now.Sub(p.loggedAt) >= logInterval
	if logs {
		p.loggedAt = now
	}
	p.mutex.Unlock()
	if logs {
		p.relay.log.Warn("refused a request", "nic", p.nic.String(), "vm", p.nic.VM, "status", r.status, "reason", problem)
	}
}
