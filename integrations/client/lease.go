package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxLeaseHold      = 10 * time.Second
	withdrawalTimeout = 2 * time.Second
	maxResumePause    = time.Second
	// Timers stand still during a suspend of the machine, so a holder reads the clocks this often.
	leaseWatchInterval = 100 * time.Millisecond
)

// ErrLeaseLost marks a write whose lease has ended. It is also the cause of a Lease's context.
var ErrLeaseLost = errors.New("the lease is no longer held")

// LeaseOptions configures Acquire. Only TTL is required.
type LeaseOptions struct {
	// TTL is how long the lease lasts without a renewal: from 1 second to 24 hours.
	TTL time.Duration
	// Holder is the name that readers of the lease see. Default: the author of the writes.
	Holder string
	// NoWait makes Acquire fail with status 409 if somebody else holds the lease.
	NoWait bool
}

// Lease is a lease that this client holds, and renews until it is lost or released.
type Lease struct {
	Name string
	// ID identifies this acquisition in a write.
	ID string
	// Token is the fencing token, which is higher for each acquisition.
	Token  uint64
	manage *Manage
	ttl    time.Duration
	// life lasts until Release, and has the values of Acquire's context.
	life    context.Context
	endLife context.CancelCauseFunc
	mutex   sync.Mutex
	ctx     context.Context
}

// Acquire waits until it holds the lease, whose name is a path. ctx limits only the wait. Acquire fails if no node
// responds to its first request, but waits out later outages.
func (m *Manage) Acquire(ctx context.Context, name string, options LeaseOptions) (*Lease, error) {
	body := map[string]any{"ttl": options.TTL.Seconds()}
	if options.Holder != "" {
		body["holder"] = options.Holder
	}
	// All requests have one key, by which the cluster keeps the client's place in the queue.
	write := Write{Method: http.MethodPost, Path: "/v1/leases/" + strings.TrimPrefix(name, "/"), Body: body,
		key: rand.Text(), staysInQueue: !options.NoWait}
	for isFirst := true; ; isFirst = false {
		lease := &Lease{manage: m, ttl: options.TTL}
		deadline, err := lease.acquire(ctx, write)
		if err == nil {
			lease.life, lease.endLife = context.WithCancelCause(context.WithoutCancel(ctx))
			lease.hold(deadline)
			return lease, nil
		}
		isTaken := HasStatus(err, http.StatusConflict) || errors.Is(err, ErrLeaseLost)
		isOutage := !isFirst && errors.Is(err, errOutage) && ctx.Err() == nil
		if options.NoWait || !(isTaken || isOutage) {
			if !options.NoWait && (!isFirst || ctx.Err() != nil) {
				m.withdraw(ctx, write)
			}
			return nil, err
		}
		if errors.Is(err, ErrLeaseLost) {
			write.key = rand.Text()
		}
		// The first request does not wait, so that its refusal shows at once that the endpoints are right.
		body["wait"] = min(m.client.options.AttemptTimeout/2, m.timeout/2, maxLeaseHold).Seconds()
	}
}

// withdraw leaves the queue, because a proxy may hide from the node that a request was canceled. If that fails, the
// node's own time limits apply.
func (m *Manage) withdraw(ctx context.Context, acquisition Write) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawalTimeout)
	defer cancel()
	_, _ = m.Write(ctx, Write{Method: http.MethodDelete, Path: acquisition.Path, Query: url.Values{"waiter": {acquisition.key}}})
}

// acquire sends one request, and returns the time before which the lease cannot expire.
func (l *Lease) acquire(ctx context.Context, write Write) (time.Time, error) {
	sentAt := time.Now()
	answer, err := l.manage.Write(ctx, write)
	if err != nil {
		return time.Time{}, err
	}
	acquired := struct {
		*Lease
		ValidFor float64
	}{Lease: l}
	if err := json.Unmarshal(answer.Body, &acquired); err != nil {
		return time.Time{}, err
	}
	deadline := certainEnd(sentAt, time.Duration(acquired.ValidFor*float64(time.Second)))
	if timeLeft(deadline) > l.ttl/2 {
		return deadline, nil
	}
	// Retries or a pause of this process have used up the time, so somebody else may hold the lease by now.
	return l.confirm(ctx)
}

// confirm renews the lease, and fails unless half of its duration is left afterward.
func (l *Lease) confirm(ctx context.Context) (time.Time, error) {
	deadline := certainEnd(time.Now(), l.ttl)
	err := l.send(ctx, http.MethodPut)
	if err == nil && timeLeft(deadline) < l.ttl/2 {
		err = fmt.Errorf("%w quickly enough for the duration of the lease", errOutage)
	}
	return deadline, err
}

// certainEnd leaves a margin of one twelfth, by which chrony may slew a clock.
func certainEnd(start time.Time, duration time.Duration) time.Time {
	return start.Add(duration - duration/12)
}

// timeLeft also reads the wall clock, because the monotonic clock stands still while the machine is suspended.
func timeLeft(deadline time.Time) time.Duration {
	return min(time.Until(deadline), time.Until(deadline.Round(0)))
}

// Context is canceled when the lease is released or lost, at the latest a tenth of the TTL before it can expire.
func (l *Lease) Context() context.Context {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.ctx
}

// Release frees the lease, and deletes its values. It also succeeds if the lease has already ended.
func (l *Lease) Release(ctx context.Context) error {
	l.endLife(fmt.Errorf("%w: it was released", ErrLeaseLost))
	if err := l.send(ctx, http.MethodDelete); !errors.Is(err, ErrLeaseLost) {
		return err
	}
	return nil
}

// Resume waits until the cluster responds again, after Context was canceled. If the cluster still has the lease, it
// continues with the same token and values, and Context returns a new context. Otherwise the error is ErrLeaseLost.
func (l *Lease) Resume(ctx context.Context) error {
	for l.Context().Err() != nil {
		if l.life.Err() != nil {
			return context.Cause(l.life)
		}
		deadline, err := l.renew(ctx)
		switch {
		case err == nil:
			l.hold(deadline)
		case errors.Is(err, ErrLeaseLost):
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		default:
			Sleep(ctx, min(l.ttl/40, maxResumePause))
		}
	}
	return nil
}

// hold starts the renewals, unless they are running.
func (l *Lease) hold(deadline time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.ctx != nil && l.ctx.Err() == nil {
		return
	}
	ctx, end := context.WithCancelCause(l.life)
	l.ctx = ctx
	var shared atomic.Pointer[time.Time]
	shared.Store(&deadline)
	go func() { end(l.watch(ctx, &shared)) }()
	go func() { end(l.renewUntilEnd(ctx, &shared)) }()
}

// watch returns when the holder must stop its work.
func (l *Lease) watch(ctx context.Context, deadline *atomic.Pointer[time.Time]) error {
	for ctx.Err() == nil {
		left := timeLeft(*deadline.Load()) - l.ttl/10
		if left <= 0 {
			break
		}
		Sleep(ctx, min(left, leaseWatchInterval))
	}
	return fmt.Errorf("%w: it could not be renewed in time", ErrLeaseLost)
}

func (l *Lease) renewUntilEnd(ctx context.Context, deadline *atomic.Pointer[time.Time]) error {
	for {
		// Short pauses let a renewal become due after a suspend.
		if Sleep(ctx, l.ttl/40); ctx.Err() != nil {
			return ctx.Err()
		}
		if timeLeft(*deadline.Load()) > l.ttl-l.ttl/12-l.ttl/4+l.ttl/80 {
			continue
		}
		next, err := l.renew(ctx)
		switch {
		case err == nil:
			deadline.Store(&next)
		case errors.Is(err, ErrLeaseLost):
			return err
		default:
			l.manage.client.options.Log.Warn("cannot renew a lease", "lease", l.Name, "error", err)
		}
	}
}

func (l *Lease) renew(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, l.ttl/4)
	defer cancel()
	return l.confirm(ctx)
}

func (l *Lease) send(ctx context.Context, method string) error {
	query := url.Values{"token": {strconv.FormatUint(l.Token, 10)}}
	_, err := l.manage.Write(ctx, Write{Method: method, Path: "/v1/leases" + l.Name, Query: query})
	return err
}
