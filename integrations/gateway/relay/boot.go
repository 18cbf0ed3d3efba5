package relay

import (
	"context"
	"errors"
	"net/http"
	"path"
	"regexp"
	"time"
)

// This file sets the deadlines for boot files.

// The paths of cloud-init's data sources, as in view/cloud-init.ts of the nodes.
var bootPath = regexp.MustCompile(`^/(nocloud|openstack|latest|\d{4}-\d\d-\d\d|1\.0/(?:meta|user)-data)(?:/|$)`)

// cloud-init's OpenStack source requires firstFile. It then requests the later files, and skips any that it cannot fetch.
var (
	firstFile = regexp.MustCompile(`^/openstack/[^/]+/meta_data\.json$`)
	laterFile = regexp.MustCompile(`^/openstack/[^/]+/(?:user_data|(?:vendor_data2?|network_data)\.json)$`)
)

// This release of cloud-init retries indefinitely after a 503, but gives up after six dropped connections.
var retries503 = regexp.MustCompile(`^Cloud-Init/24\.4\.1\b`)

// maxBootTime is longer than the total duration of cloud-init's attempts to fetch the later files.
const maxBootTime = 5 * time.Minute

var errDropped = errors.New("the guest's connection must be dropped")

// bootSource returns the cloud-init data source that the requested file belongs to, or "". Like a node, it resolves dot
// segments and repeated slashes. Otherwise a guest could be enrolled through a request that does not carry its VM's Facts.
func bootSource(incoming *http.Request) string {
	if match := bootPath.FindStringSubmatch(path.Clean(incoming.URL.Path)); match != nil {
		return match[1]
	}
	return ""
}

// forwardWithDeadline forwards a request. For cloud-init's boot files, it sets a deadline that suits the data source:
//   - NoCloud waits for a response without a limit, but cloud-init before 24.4 tries only 11 times. So the gateway
//     keeps the request open and retries for up to noCloudTimeout, instead of returning 503 at once.
//   - The OpenStack source gives up after 10 seconds without a response, but newer releases of cloud-init retry after a
//     503. So it gets a response within bootTimeout, as do all other sources. Some of those never retry, so the gateway
//     retries for them while the nodes can't enroll the VM.
func (p *Port) forwardWithDeadline(ctx context.Context, incoming *http.Request, r *request) (*response, error) {
	source := bootSource(incoming)
	needsRetry := func(resp *response, err error) bool { return err == nil && r.isRetryable && resp.couldNotEnroll() }
	switch {
	case r.lease > 0:
		return p.forwardRenewable(ctx, r)
	case source == "" || r.isLongLived:
		return p.forward(ctx, r)
	case source == "nocloud" && r.isRetryable:
		r.deadline = time.Now().Add(p.relay.limits.noCloudTimeout)
		needsRetry = func(resp *response, err error) bool {
			return err != nil || resp.StatusCode == http.StatusServiceUnavailable
		}
	case r.method == http.MethodGet && laterFile.MatchString(incoming.URL.Path) && p.isBooting():
		return p.forwardOrDrop(ctx, r.within(p.relay.limits.bootTimeout), incoming)
	default:
		r.deadline = time.Now().Add(p.relay.limits.bootTimeout)
	}
	resp, err := p.forwardWhile(ctx, r, needsRetry, incoming.Context().Done())
	if err == nil && resp.StatusCode == http.StatusOK && firstFile.MatchString(incoming.URL.Path) {
		p.bootBeganAt.Store(new(time.Now()))
	}
	return resp, err
}

func (p *Port) isBooting() bool {
	began := p.bootBeganAt.Load()
	return began != nil && time.Since(*began) < maxBootTime
}

// forwardOrDrop forwards a request that matches laterFile. cloud-init interprets an error response as "no such file" and does
// not retry, but all its releases make six attempts if the connection breaks. During an outage, the gateway therefore holds the
// request, and then returns errDropped.
func (p *Port) forwardOrDrop(ctx context.Context, r *request, incoming *http.Request) (*response, error) {
	hasFailed := func(resp *response, err error) bool {
		return err != nil || resp.StatusCode >= http.StatusInternalServerError && !resp.isUnregistered()
	}
	resp, err := p.forwardWhile(ctx, r, hasFailed, incoming.Context().Done())
	if !hasFailed(resp, err) {
		return resp, nil
	}
	if err == nil {
		err = failures{{resp.node.url, resp.message()}}
		resp.close()
	}
	if retries503.MatchString(incoming.UserAgent()) {
		return nil, err
	}
	// Metrics and `status` record the dropped connection as a 503, like other requests during an outage.
	p.relay.metrics.countResponse(noNode.status, noNode.reason)
	p.noteRefusal(noNode.because(err))
	return nil, errDropped
}

// forwardWhile repeats the request while its result needs a retry. It stops near the deadline, at the
// guest's rate limit, or when the guest hangs up.
func (p *Port) forwardWhile(ctx context.Context, r *request, needsRetry func(*response, error) bool, hungUp <-chan struct{}) (*response, error) {
	l := &p.relay.limits
	for {
		resp, err := p.forward(ctx, r)
		// Don't start an attempt just before the deadline. It would time out, and `status` would blame a healthy node.
		if !needsRetry(resp, err) || ctx.Err() != nil || time.Until(r.deadline) < 2*l.probeInterval || !p.requests.take(l) {
			return resp, err
		}
		if err == nil {
			p.noteResponse(resp)
		} else {
			p.noteRefusal(noNode.because(err))
		}
		select {
		case <-hungUp:
			return resp, err
		case <-time.After(l.probeInterval):
		}
		if err == nil {
			resp.close()
		}
	}
}
