package relay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// This file makes an idle guest cheap for the nodes. Its long poll stays open at a node for minutes, while the guest keeps
// renewing it at the gateway. So guest and gateway still notice each other's loss within the guest's own timeout.

const (
	renewHeader = "X-Metad-Renew"
	// The most polls of one guest that wait for their renewal.
	maxParkedPolls = 32
	// A long poll with a timeout outside of this range is an ordinary one.
	minLease, maxLease = time.Second, time.Minute
)

var errRenew = errors.New("nothing has changed so far")

// standingPoll is a long poll at a node that outlives the guest's request.
type standingPoll struct {
	cancel context.CancelFunc
	// Has no buffer, so a response that no request takes stays with the poll, which closes it.
	outcome chan pollOutcome
	// Closed once the node has answered.
	answered chan struct{}
	// Runs while the poll waits for its renewal.
	expiry *time.Timer
	// If false, the poll ends at its node after the guest's own timeout, and needs a renewal only if that node is late.
	isIdle bool
}

type pollOutcome struct {
	resp *response
	err  error
}

// forwardRenewable forwards a long poll with a lease, or renews an equal one. An idle guest gets errRenew after three quarters
// of the lease, and has the last quarter to repeat its request. Another guest gets it only if its node is late. That guest would
// otherwise give up and read anew, and so add to the node's load.
func (p *Port) forwardRenewable(ctx context.Context, r *request) (*response, error) {
	preferred, isCurrent := p.findCurrent()
	if !isCurrent {
		return p.forward(ctx, r)
	}
	// So a guest moves to a preferred node at its next renewal. Among equal nodes, it moves only when its poll ends.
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
	// The guest has become active, so the node must answer within the guest's own timeout.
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

// await returns the node's response, or errRenew after `limit`. Unless it returns errRenew, the poll ends with the context.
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

// findCurrent tells whether a node is current, without which silence would prove nothing. If the guest's node is a preferred
// one, it also returns that URL.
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

// isIdle tells whether the guest has made no other request lately. A rollout needs a claim that is newer than other reads, and
// after a new session token the request log must show a success.
func (p *Port) isIdle(lease time.Duration) bool {
	activeAt := p.activeAt.Load()
	return activeAt == nil || time.Since(*activeAt) >= lease
}

// idlePhases gives each group of ports a random second of idlePeriod. So a fleet that began together does not return together,
// while the polls of a group share their packets, which is cheaper for a node than polls that come alone.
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

// startPoll opens a poll. An idle one ends at the port's idlePhase.
func (p *Port) startPoll(r *request, isIdle bool) *standingPoll {
	if isIdle {
		period := p.relay.limits.idlePeriod
		end := time.Now().Add(r.lease - p.idlePhase).Truncate(period).Add(period + p.idlePhase)
		r = r.withTimeout(time.Until(end))
	}
	ctx, cancel := context.WithCancel(p.ctx)
	poll := &standingPoll{cancel: cancel, outcome: make(chan pollOutcome), answered: make(chan struct{}), isIdle: isIdle}
	// A fail-over changes the request, while the caller may still read it.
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

// park keeps the poll open for its renewal. It returns false if there is no room.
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
		// The guest may have lost its access since, or have got newer data. A new poll finds the same change.
		poll.cancel()
		return nil
	default:
		return poll
	}
}
