package relay

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const upgradeAdvice = "upgrade the cluster to 0.11.0 or later before you upgrade its gateways"

var (
	errNoGateways = errors.New("does not accept this gateway's protocol; check that this is its manage port, and if it runs a release before 0.11.0, " + upgradeAdvice)
	errTooOld     = errors.New("it runs a release before 0.11.0; " + upgradeAdvice)
	errEvicted    = errors.New("the request was canceled to fail over to a healthier node")
	errSlow       = errors.New("the request was canceled to fail over to a faster node")
	errSilent     = errors.New("does not respond")
	errClosed     = errors.New("closed the connection")
	errReset      = errors.New("the node reset the request; check its health with `metadctl status`")
)

// unprocessedError is a failure that came before the node processed the request. So the request is safe to repeat.
type unprocessedError struct{ error }

func (e unprocessedError) Unwrap() error { return e.error }

// node is the client of one metad server: its connections, and the health that probes have found.
type node struct {
	url string
	// A hash of the URL; see rankFor.
	hash uint64
	pool
	// The state by which requests choose a node. Only `updateStates` changes it.
	state   atomic.Pointer[nodeState]
	latency latency
	// `wake` triggers a probe immediately. `endPause` only cuts short the extra pause that the node has requested; see
	// extraPause.
	wake, endPause chan struct{}
	// Triggers an acknowledgment of the node's heartbeats.
	ackDue chan struct{}
	// Whether a report is being sent to the node.
	isReporting atomic.Bool
	// Whether an inventory is being read or sent. Only the goroutine that set this flag may access `inventory`, which holds the
	// latest inventory.
	isSendingInventory atomic.Bool
	inventory          inventory
	observations

	evictMutex sync.Mutex
	// Guests' requests to this node are bound to this context. `evict` cancels and replaces it, so that the requests move to a
	// healthier node.
	evictCtx       context.Context
	cancelEvictCtx context.CancelFunc
	// Like evictCtx, but for `movePolls`, which affects only the long polls that another node can continue.
	pollCtx       context.Context
	cancelPollCtx context.CancelFunc
}

// observations holds what the gateway knows about a node. Relay.mutex guards it.
type observations struct {
	// Whether the gateway's file lists the node in `nodes`, and whether the file or the assignment prefers it.
	isSeed, isPreferred bool
	lastProbe           probeResult
	// The node's latest probe response, and its time. A failed probe does not clear them.
	lastStatus   *Status
	lastStatusAt time.Time
	// The round trip is 0 until it has been measured; see delays.go.
	roundTrip time.Duration
	slowness  slowness
	// The member at this URL: the one that last responded there, or the one that is listed with the URL in a member list.
	identity identity
	// Whether the latest status came from a release that the gateway does not support. A failed probe does not clear it.
	isTooOld bool
	// Whether a member list has the URL.
	isAdvertised bool
	// Why a new connection fails although the established one works; see tryNewConnections.
	trialProblem string
	// The last problem in the log, and its time.
	loggedProblem string
	loggedAt      time.Time
	// Whether the assignment is being fetched from the node, and whether the last try has failed.
	isFetching, hasFailedFetch bool
	// Stops the probes.
	stop func()
}

// nodeURL returns the URL of a manage port in the form https://HOST:PORT, or without the port if the text has none.
func nodeURL(text string) (string, bool) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RequestURI() != "/" {
		return "", false
	}
	return "https://" + u.Host, true
}

// newNode returns a node of unknown health. `text` must be a result of nodeURL.
func newNode(text string, tlsConfig *tls.Config, handshakes *atomic.Int64) *node {
	n := &node{url: text, hash: hashOf(text), wake: make(chan struct{}, 1), endPause: make(chan struct{}, 1), ackDue: make(chan struct{}, 1)}
	u := url.URL{Host: strings.TrimPrefix(text, "https://")}
	n.address, n.tlsConfig, n.handshakes = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")), tlsConfig, handshakes
	n.lastProbe.health, n.stop = unknown, func() {}
	n.state.Store(&nodeState{health: unknown})
	n.evictCtx, n.cancelEvictCtx = context.WithCancel(context.Background())
	n.pollCtx, n.cancelPollCtx = context.WithCancel(context.Background())
	return n
}

// exchange sends a request, and returns as soon as the response can be passed on. `guestLimit` is the guest's rate limit, to which
// new connections are charged. It is nil for the gateway's own requests, which are never evicted.
func (n *node) exchange(ctx context.Context, r *request, l *limits, guestLimit *bucket) (*response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	unwatch := func() bool { return false }
	// A POST must not be repeated at another node, so an eviction does not cancel it.
	if guestLimit != nil && r.method != http.MethodPost {
		n.evictMutex.Lock()
		unwatch = context.AfterFunc(n.evictCtx, func() { cancel(errEvicted) })
		if r.isLongPoll && r.isRetryable {
			stop := context.AfterFunc(n.pollCtx, func() { cancel(errSlow) })
			defer stop()
		}
		n.evictMutex.Unlock()
	}
	timeout := l.responseTimeout
	if r.isLongLived {
		timeout = l.holdTimeout
	} else if guestLimit != nil {
		// Resume the usual probes, so that a booting guest does not wait long for a node that hangs.
		signal(n.endPause)
	}
	resp := &response{node: n, limits: l, idleTimer: time.AfterFunc(r.capTimeout(timeout), func() { cancel(errSilent) })}
	resp.onClose = func() {
		unwatch()
		cancel(nil)
	}
	if err := n.send(ctx, r, resp, guestLimit); err != nil {
		resp.close()
		return nil, err
	}
	resp.idleTimer.Stop()
	// From here on, only a stream needs to be evicted. Any other response ends by itself.
	if !resp.isStream() {
		unwatch()
	}
	if resp.isDraining() && guestLimit != nil && n.state.Load().health == current {
		n.probeSoon()
	}
	return resp, nil
}

// send sends the request. If a reused connection fails, it tries once more where that is safe, because the node itself may be
// healthy.
func (n *node) send(ctx context.Context, r *request, resp *response, guestLimit *bucket) error {
	for isLastTry := false; ; isLastTry = true {
		conn, isNew, err := n.reserve(ctx, resp.limits, guestLimit)
		if err != nil {
			return unprocessedError{normalizeError(ctx, err)}
		}
		resp.conn = conn
		if resp.Response, err = conn.roundTrip(ctx, r); err == nil {
			err = resp.readIfSmall()
		}
		if err == nil {
			return nil
		}
		err = normalizeError(ctx, err)
		if isLastTry || isNew || ctx.Err() != nil || err == errReset || !r.isRetryable && !wasNotProcessed(err) {
			return err
		}
	}
}

// normalizeError turns low-level errors into errSilent, errClosed or errReset. It must match texts, because Go does not export the
// types of its HTTP/2 errors.
func normalizeError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	switch text := err.Error(); {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded), errors.Is(err, syscall.ETIMEDOUT),
		text == "http2: client connection lost":
		return errSilent
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF), strings.HasPrefix(text, "http2: server sent GOAWAY"):
		return errClosed
	// Either the request was not sent, or the node has said that it did not process it.
	case text == "http2: client conn not usable", strings.HasSuffix(text, "graceful shutdown GOAWAY"), strings.Contains(text, "REFUSED_STREAM"):
		return unprocessedError{errClosed}
	case strings.HasPrefix(text, "stream error"):
		return errReset
	}
	return err
}

// movePolls makes the waiting long polls choose their node again, because a slow node would deliver each change late. Unlike
// evict, it makes no request fail.
func (n *node) movePolls() {
	n.evictMutex.Lock()
	defer n.evictMutex.Unlock()
	n.cancelPollCtx()
	n.pollCtx, n.cancelPollCtx = context.WithCancel(context.Background())
}

// evict cancels the guests' pending requests and streams at this node, so that they fail over to another. A POST
// continues, because it must not be repeated.
func (n *node) evict() {
	n.evictMutex.Lock()
	defer n.evictMutex.Unlock()
	n.cancelEvictCtx()
	n.evictCtx, n.cancelEvictCtx = context.WithCancel(context.Background())
}
