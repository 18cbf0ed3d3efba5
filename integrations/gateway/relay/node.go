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

// notTaken is a failure before a node has looked at a request.
type notTaken struct{ error }

func (e notTaken) Unwrap() error { return e.error }

// node sends requests to one address, and has what the probes know of it.
type node struct {
	url string
	// A hash of the URL; see rankFor.
	hash uint64
	pool
	// What requests go by. Only `settle` sets it.
	state atomic.Pointer[nodeState]
	pace  pace
	// The first asks for a probe before its time, the second for one at the usual time.
	wake, endRest chan struct{}
	// Whether a report is on its way.
	isReporting atomic.Bool
	observations

	stayMutex sync.Mutex
	// Ends when open requests should move to a healthier node, and is then replaced.
	stay    context.Context
	endStay context.CancelFunc
}

// observations need Relay.mutex.
type observations struct {
	// Whether the file has it in `nodes`, and in `prefer`.
	isSeed, isPreferred bool
	probed              probeResult
	// The latest answer and its time. They outlast a failure.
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

// exchange sends a request, and returns as soon as the response can be passed on. New connections are charged to `payer`.
// Without one, the request is the gateway's own, and stays at this node whatever its health.
func (n *node) exchange(ctx context.Context, r *request, l *limits, payer *bucket) (*response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	unwatch := func() bool { return false }
	// A POST can't move, so it gets its full time here.
	if payer != nil && r.method != http.MethodPost {
		n.stayMutex.Lock()
		unwatch = context.AfterFunc(n.stay, func() { cancel(errEvicted) })
		n.stayMutex.Unlock()
	}
	timeout := l.responseTimeout
	if r.isHeld {
		timeout = l.holdTimeout
	} else if payer != nil {
		// A boot must not wait long for a node that hangs.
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
	// Only a stream must still move. Any other response ends by itself.
	if !got.isStream() {
		unwatch()
	}
	if got.isDraining() && payer != nil && n.state.Load().health == current {
		n.probeSoon()
	}
	return got, nil
}

// send tries a second connection if the first had served others before, and has ended: the node itself may be well.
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

// explain replaces the errors that only say how an exchange has ended. Those of HTTP/2 have no exported types.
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
	// The request was not sent, or the node has said that it stopped reading before it.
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
