package relay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// This file reduces the load that idle guests put on the nodes. A guest's long poll stays open on a node for minutes, while the
// guest keeps renewing it with the gateway. The guest and the gateway therefore still detect each other's failure within the
// guest's own timeout.

const (
	renewHeader = "X-Metad-Renew"
	// The maximum number of polls per guest that may be parked, which means waiting for renewal.
	maxParkedPolls = 32
	// A long poll with a timeout outside this range is not renewable.
	minLease, maxLease = time.Second, time.Minute
)

var errRenew = errors.New("no change yet; the guest must renew its long poll")

// standingPoll is a long poll at a node that outlives the guest's request.
type standingPoll struct {
	cancel context.CancelFunc
	// The channel is unbuffered, so the poll's goroutine keeps and closes a response that no request receives.
	outcome chan pollOutcome
	// Closed once the node has responded.
	answered chan struct{}
	// Runs while the poll waits for its renewal.
	expiry *time.Timer
	// If false, the poll times out on the node after the guest's own timeout, and needs a renewal only if the node is late.
	isIdle bool
}

type pollOutcome struct {
	resp *response
	err  error
}

// forwardRenewable forwards a long poll that has a lease, or renews an identical parked poll. An idle guest gets errRenew after
// three quarters of the lease, and has the last quarter to repeat its request. An active guest gets errRenew only if the node
// is late. That guest would otherwise time out and read again, which would add to the node's load.
func (p *Port) forwardRenewable(ctx context.Context, r *request) (*response, error) {
	preferred, isCurrent := p.findCurrent()
	if !isCurrent {
		return p.forward(ctx, r)
	}
	// The key includes the preferred node, so that a guest moves to that node at its next renewal. Between nodes of equal
	// preference, a guest moves only when its poll completes.
	key := fmt.Sprintf("%s %s %s %q", preferred, r.method, r.target, r.header)
	poll := p.unpark(key)
	isIdle := p.isIdle(r.lease)
	if poll == nil {
		poll = p.startPoll(r, isIdle)
	}
	if poll.isIdle && isIdle {
		if resp, err := poll.await(ctx, r.lease*3/4); err != errRenew {
			return resp, err
		}
		isIdle = p.isIdle(r.lease)
	}
	// The guest has become active, so the node must respond within the guest's own timeout.
	if poll.isIdle && !isIdle {
		poll.cancel()
		poll = p.startPoll(r.withTimeout(time.Until(r.waitsUntil)), false)
	}
	if !poll.isIdle {
		if resp, err := poll.await(ctx, time.Until(r.waitsUntil)+p.relay.limits.latePollGrace); err != errRenew {
			return resp, err
		}
	}
	if _, isCurrent = p.findCurrent(); !isCurrent || !p.park(key, poll, r.lease/4) {
		poll.cancel()
		return p.forward(ctx, r.withTimeout(time.Until(r.waitsUntil)))
	}
	return nil, errRenew
}

// await returns the node's response, or errRenew after `limit`. Unless it returns errRenew, canceling ctx cancels the poll.
func (s *standingPoll) await(ctx context.Context, limit time.Duration) (*response, error) {
	stopCancel := context.AfterFunc(ctx, s.cancel)
	select {
	case outcome := <-s.outcome:
		return outcome.resp, outcome.err
	case <-ctx.Done():
	case <-time.After(limit):
		if stopCancel() {
			return nil, errRenew
		}
	}
	return nil, ctx.Err()
}

// findCurrent tells whether any node is current. Only then does the absence of a response mean that nothing has changed. If the
// guest's node is a preferred node, findCurrent also returns its URL.
func (p *Port) findCurrent() (preferred string, isCurrent bool) {
	n, state := p.relay.healthiest(p.rank, nil)
	if n == nil || state.health != current {
		return "", false
	}
	if state.isPreferred {
		return n.url, true
	}
	return "", true
}

// isIdle tells whether the guest has made no other request during the last lease. After another request, the guest's poll must
// reach the node again: rollout tracking needs a claim that is newer than the guest's other reads, and the request log must
// show a success after a new session token.
func (p *Port) isIdle(lease time.Duration) bool {
	activeAt := p.activeAt.Load()
	return activeAt == nil || time.Since(*activeAt) >= lease
}

// idlePhases assigns each group of ports a random offset within idlePeriod. Guests that started together therefore do not all
// poll again at once. The polls within a group share network packets, which costs a node less than separate polls.
type idlePhases struct {
	mutex   sync.Mutex
	ports   int
	current time.Duration
}

func (p *idlePhases) next(l *limits) time.Duration {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.ports%l.idleGroupSize == 0 {
		p.current = rand.N(l.idlePeriod).Truncate(time.Second)
	}
	p.ports++
	return p.current
}

// startPoll opens a poll. An idle poll times out at the port's idlePhase.
func (p *Port) startPoll(r *request, isIdle bool) *standingPoll {
	if isIdle {
		period := p.relay.limits.idlePeriod
		end := time.Now().Add(r.lease - p.idlePhase).Truncate(period).Add(period + p.idlePhase)
		r = r.withTimeout(time.Until(end))
	}
	ctx, cancel := context.WithCancel(p.ctx)
	poll := &standingPoll{cancel: cancel, outcome: make(chan pollOutcome), answered: make(chan struct{}), isIdle: isIdle}
	// Copy the request, because a failover modifies it while the caller may still be reading it.
	own := *r
	go func() {
		resp, err := p.forward(ctx, &own)
		close(poll.answered)
		select {
		case poll.outcome <- pollOutcome{resp, err}:
		case <-ctx.Done():
			if err == nil {
				resp.close()
			}
		}
	}()
	return poll
}

// park keeps the poll open for its renewal. It returns false if the port already has maxParkedPolls, or an identical poll.
func (p *Port) park(key string, poll *standingPoll, limit time.Duration) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if len(p.parked) == maxParkedPolls || p.parked[key] != nil {
		return false
	}
	p.parked[key] = poll
	poll.expiry = time.AfterFunc(limit, func() {
		p.activeAt.Store(new(time.Now()))
		poll.cancel()
		p.mutex.Lock()
		defer p.mutex.Unlock()
		delete(p.parked, key)
	})
	return true
}

// unpark returns the poll that a request renews, or nil.
func (p *Port) unpark(key string) *standingPoll {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	poll := p.parked[key]
	if poll == nil || !poll.expiry.Stop() {
		return nil
	}
	delete(p.parked, key)
	select {
	case <-poll.answered:
		// Discard the response, because the guest may since have lost its access or received newer data. A new poll finds the
		// same change.
		poll.cancel()
		return nil
	default:
		return poll
	}
}
