package relay

import (
	"context"
	"net/http"
	"path"
	"regexp"
	"time"
)

// This file sets the deadlines for boot files: the documents, such as user-data, that cloud-init fetches while a guest boots.

// The paths of cloud-init's data sources, as in view/cloud-init.ts of the nodes.
var bootPath = regexp.MustCompile(`^/(nocloud|openstack|latest|\d{4}-\d\d-\d\d|1\.0/(?:meta|user)-data)(?:/|$)`)

// bootSource returns the data source whose file a request asks for, or "". Like a node, it resolves dot segments and repeated
// slashes. Otherwise a guest could be enrolled by a request that lacks the facts of its VM.
func bootSource(incoming *http.Request) string {
	if match := bootPath.FindStringSubmatch(path.Clean(incoming.URL.Path)); match != nil {
		return match[1]
	}
	return ""
}

// forwardWithDeadline forwards a request. For cloud-init's boot files, it sets a deadline that suits the data source:
//   - NoCloud waits for a response without a limit, but cloud-init before 24.4 tries only 11 times. So the gateway
//     keeps the request open and retries for up to noCloudTimeout, instead of answering 503 at once.
//   - The OpenStack source gives up after 10 seconds without a response, but newer releases of cloud-init retry after a
//     503. So it gets a response within bootTimeout, as do all other sources. Some of those never retry, so the gateway
//     does while the nodes can't enroll the VM.
func (p *Port) forwardWithDeadline(ctx context.Context, incoming *http.Request, r *request) (*response, error) {
	source := bootSource(incoming)
	needsRetry := func(resp *response, err error) bool { return err == nil && r.isRetryable && resp.couldNotEnroll() }
	switch {
	case source == "" || r.isLongLived:
		return p.forward(ctx, r)
	case source == "nocloud" && r.isRetryable:
		r.deadline = time.Now().Add(p.relay.limits.noCloudTimeout)
		needsRetry = func(resp *response, err error) bool {
			return err != nil || resp.StatusCode == http.StatusServiceUnavailable
		}
	default:
		r.deadline = time.Now().Add(p.relay.limits.bootTimeout)
	}
	return p.forwardWhile(ctx, r, needsRetry, incoming.Context().Done())
}

// forwardWhile repeats the request while its result needs a retry. It stops near the deadline, at the
// guest's rate limit, or when the guest hangs up.
func (p *Port) forwardWhile(ctx context.Context, r *request, needsRetry func(*response, error) bool, hungUp <-chan struct{}) (*response, error) {
	l := &p.relay.limits
	for {
		resp, err := p.forward(ctx, r)
		// Don't start a try just before the deadline. It would time out, and `status` would blame a healthy node.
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
