package relay

import (
	"context"
	"net/http"
	"regexp"
	"time"
)

// The paths of cloud-init's data sources, as in view/cloud-init.ts of the nodes. tiny-cloud doubles a slash.
var bootPath = regexp.MustCompile(`^/+(nocloud|openstack|latest|\d{4}-\d\d-\d\d|1\.0/+(?:meta|user)-data)(?:/|$)`)

// answer forwards a request, and gives one for boot files the time that suits its data source:
//   - NoCloud waits without a limit, but cloud-init before 24.4 tries only 11 times. Its request is held instead of getting 503.
//   - OpenStack gives up after 10 seconds of silence, but later releases repeat a 503. All other sources get that in time.
func (p *Port) answer(ctx context.Context, incoming *http.Request, r *request) (*response, error) {
	source := bootPath.FindStringSubmatch(incoming.URL.Path)
	switch {
	case source == nil || r.isHeld:
	case source[1] == "nocloud" && r.isRepeatable:
		r.deadline = time.Now().Add(p.relay.limits.noCloudTimeout)
		return p.forwardUntilServed(ctx, r, incoming.Context().Done())
	default:
		r.deadline = time.Now().Add(p.relay.limits.bootTimeout)
	}
	return p.forward(ctx, r)
}

// forwardUntilServed asks again while the guest would get 503. It stops near the deadline, or once the guest has hung up.
func (p *Port) forwardUntilServed(ctx context.Context, r *request, hungUp <-chan struct{}) (*response, error) {
	l := &p.relay.limits
	for {
		got, err := p.forward(ctx, r)
		isServed := err == nil && got.StatusCode != http.StatusServiceUnavailable
		// The last try needs some time too. If it were cut short, `status` would blame a healthy node.
		if isServed || ctx.Err() != nil || time.Until(r.deadline) < 2*l.probeInterval || !p.requests.take(l) {
			return got, err
		}
		if err == nil {
			p.noteResponse(got)
		} else {
			p.noteRefusal(noNode.because(err))
		}
		select {
		case <-hungUp:
			return got, err
		case <-time.After(l.probeInterval):
		}
		if err == nil {
			got.close()
		}
	}
}
