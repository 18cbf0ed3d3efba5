package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const maxLeaseHold = 10 * time.Second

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
	ctx    context.Context
	end    context.CancelCauseFunc
}

// Acquire waits until it holds the lease, whose name is a path. ctx limits only the wait. Acquire fails if no node
// responds to its first request, but waits out later outages.
func (m *Manage) Acquire(ctx context.Context, name string, options LeaseOptions) (*Lease, error) {
	body := map[string]any{"ttl": options.TTL.Seconds()}
	if options.Holder != "" {
		body["holder"] = options.Holder
	}
	for isFirst := true; ; isFirst = false {
		lease := &Lease{manage: m, ttl: options.TTL}
		deadline, err := lease.acquire(ctx, "/v1/leases/"+strings.TrimPrefix(name, "/"), body)
		if err == nil {
			lease.ctx, lease.end = context.WithCancelCause(context.WithoutCancel(ctx))
			go lease.renewUntilEnd(deadline)
			return lease, nil
		}
		isTaken := HasStatus(err, http.StatusConflict) || errors.Is(err, ErrLeaseLost)
		isOutage := !isFirst && errors.Is(err, errOutage) && ctx.Err() == nil
		if options.NoWait || !(isTaken || isOutage) {
			return nil, err
		}
		// The first request does not wait, so that its refusal shows at once that the endpoints are right.
		body["wait"] = min(m.client.options.AttemptTimeout/2, m.timeout/2, maxLeaseHold).Seconds()
	}
}

// acquire sends one request, and returns the time before which the lease cannot expire.
func (l *Lease) acquire(ctx context.Context, path string, body any) (time.Time, error) {
	sentAt := time.Now()
	answer, err := l.manage.Write(ctx, Write{Method: http.MethodPost, Path: path, Body: body})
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
	deadline := sentAt.Add(time.Duration(acquired.ValidFor * float64(time.Second)))
	if time.Until(deadline) > l.ttl/2 {
		return deadline, nil
	}
	// Retries or a pause of this process have used up the time, so somebody else may hold the lease by now.
	deadline = time.Now().Add(l.ttl)
	if err = l.send(ctx, http.MethodPut); err == nil && time.Until(deadline) < l.ttl/2 {
		err = fmt.Errorf("%w quickly enough for the duration of the lease", errOutage)
	}
	return deadline, err
}

// Context is canceled when the lease is released or lost, at the latest a tenth of the TTL before it can expire.
func (l *Lease) Context() context.Context {
	return l.ctx
}

// Release frees the lease, and deletes its values. It also succeeds if the lease has already ended.
func (l *Lease) Release(ctx context.Context) error {
	l.end(fmt.Errorf("%w: it was released", ErrLeaseLost))
	if err := l.send(ctx, http.MethodDelete); !errors.Is(err, ErrLeaseLost) {
		return err
	}
	return nil
}

func (l *Lease) renewUntilEnd(deadline time.Time) {
	giveUp := time.AfterFunc(time.Until(deadline)-l.ttl/10, func() {
		l.end(fmt.Errorf("%w: it could not be renewed in time", ErrLeaseLost))
	})
	defer giveUp.Stop()
	for {
		Sleep(l.ctx, max(time.Until(deadline)-l.ttl*3/4, l.ttl/40))
		if l.ctx.Err() != nil {
			return
		}
		sentAt := time.Now()
		ctx, cancel := context.WithTimeout(l.ctx, l.ttl/4)
		err := l.send(ctx, http.MethodPut)
		cancel()
		switch {
		case err == nil:
			deadline = sentAt.Add(l.ttl)
			giveUp.Reset(time.Until(deadline) - l.ttl/10)
		case errors.Is(err, ErrLeaseLost):
			l.end(err)
		default:
			l.manage.client.options.Log.Warn("cannot renew a lease", "lease", l.Name, "error", err)
		}
	}
}

func (l *Lease) send(ctx context.Context, method string) error {
	query := url.Values{"token": {strconv.FormatUint(l.Token, 10)}}
	_, err := l.manage.Write(ctx, Write{Method: method, Path: "/v1/leases" + l.Name, Query: query})
	return err
}
