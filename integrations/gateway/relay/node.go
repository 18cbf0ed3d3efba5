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

var (
	errNoGateways = errors.New("serves no gateways; upgrade it to 0.6.0 or later, and check that this is its manage port")
	errEvicted    = errors.New("was left for a healthier node")
	errSilent     = errors.New("does not answer")
	errClosed     = errors.New("closed the connection")
	errReset      = errors.New("broke off the request; `metadctl status` shows whether it serves")
)

// notTaken is a failure that came before the node processed the request. So the request is safe to repeat.
type notTaken struct{ error }

func (e notTaken) Unwrap() error { return e.error }

// node sends requests to one address, and has what the probes know of it.
type node struct {
	url string
	// A hash of the URL; see rankFor.
	hash uint64
	pool
	// The state by which requests choose a node. Only `settle` changes it.
	state atomic.Pointer[nodeState]
	pace  pace
	// `wake` asks for a probe at once. `endRest` only ends the extra pause that the node has asked for; see `rest`.
	wake, endRest chan struct{}
	// Whether a report is being sent to the node.
	isReporting atomic.Bool
	observations

	stayMutex sync.Mutex
	// `evict` cancels and replaces this context, so that open requests move to a healthier node.
	stay    context.Context
	endStay context.CancelFunc
}

// observations holds what the gateway knows about a node. Relay.mutex guards it.
type observations struct {
	// Whether the gateway's file lists the node in `nodes`, and in `prefer`.
	isSeed, isPreferred bool
	probed              probeResult
	// The node's latest answer to a probe, and its time. A failed probe does not clear them.
	said    *Status
	heardAt time.Time
	// The node that last answered here, or the member that advertises the URL.
	who identity
	// Whether a roster has the URL.
	isAdvertised bool
	// Why no new connection can be opened, although the old one works.
	trialProblem string
	// The last problem in the log, and its time.
	loggedProblem string
	loggedAt      time.Time
	// Ends the probes.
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

// newNode takes a result of nodeURL.
func newNode(text string, secure *tls.Config, handshakes *atomic.Int64) *node {
	n := &node{url: text, hash: hashOf(text), wake: make(chan struct{}, 1), endRest: make(chan struct{}, 1)}
	u := url.URL{Host: strings.TrimPrefix(text, "https://")}
	n.address, n.secure, n.handshakes = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")), secure, handshakes
	n.probed.health, n.stop = unknown, func() {}
	n.state.Store(&nodeState{health: unknown})
	n.stay, n.endStay = context.WithCancel(context.Background())
	return n
}

// exchange sends a request, and returns as soon as the response can be passed on. `payer` is the guest's rate limit, to which
// new connections are charged. It is nil for the gateway's own requests, which are never evicted.
func (n *node) exchange(ctx context.Context, r *request, l *limits, payer *bucket) (*response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	unwatch := func() bool { return false }
	// A POST must not be repeated at another node, so an eviction does not cancel it.
	if payer != nil && r.method != http.MethodPost {
		n.stayMutex.Lock()
		unwatch = context.AfterFunc(n.stay, func() { cancel(errEvicted) })
		n.stayMutex.Unlock()
	}
	timeout := l.responseTimeout
	if r.isHeld {
		timeout = l.holdTimeout
	} else if payer != nil {
		// Resume the usual probes, so that a booting guest does not wait long for a node that hangs.
		signal(n.endRest)
	}
	got := &response{node: n, limits: l, silence: time.AfterFunc(r.within(timeout), func() { cancel(errSilent) })}
	got.onClose = func() {
		unwatch()
		cancel(nil)
	}
	if err := n.send(ctx, r, got, payer); err != nil {
		got.close()
		return nil, err
	}
	got.silence.Stop()
	// From here on, only a stream needs to be evicted. Any other response ends by itself.
	if !got.isStream() {
		unwatch()
	}
	if got.isDraining() && payer != nil && n.state.Load().health == current {
		n.probeSoon()
	}
	return got, nil
}

// send sends the request. If a reused connection fails, it tries once more where that is safe, because the node itself may be
// healthy.
func (n *node) send(ctx context.Context, r *request, got *response, payer *bucket) error {
	for isLastTry := false; ; isLastTry = true {
		conn, isNew, err := n.reserve(ctx, r, got.limits, payer)
		if err != nil {
			return notTaken{explain(ctx, err)}
		}
		if got.Response, err = conn.roundTrip(ctx, r); err == nil {
			err = got.readIfSmall()
		}
		if err == nil {
			return nil
		}
		err = explain(ctx, err)
		if isLastTry || isNew || ctx.Err() != nil || err == errReset || !r.isRepeatable && !isWithoutEffect(err) {
			return err
		}
	}
}

// explain turns low-level errors into errSilent, errClosed or errReset. It must match texts, because Go does not export the
// types of its HTTP/2 errors.
func explain(ctx context.Context, err error) error {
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
		return notTaken{errClosed}
	case strings.HasPrefix(text, "stream error"):
		return errReset
	}
	return err
}

// evict ends the requests that wait for this node, and its streams.
func (n *node) evict() {
	n.stayMutex.Lock()
	defer n.stayMutex.Unlock()
	n.endStay()
	n.stay, n.endStay = context.WithCancel(context.Background())
}
