package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// Failed requests bring a probe forward, but not closer to the last one than this.
const minProbeGap = 100 * time.Millisecond

// health is what a probe shows of a node. Higher is better.
type health int

const (
	// It is unreachable or hangs, or it resets connections because it is quarantined or has not caught up.
	down health = iota
	// It does not know the key, perhaps because it was wiped, or its release has no gateways.
	refusing
	// No probe has ended yet.
	unknown
	stale
	// It is about to stop, and ends its long polls and streams itself.
	draining
	current
)

var healthNames = [...]string{"down", "refusing", "unknown", "stale", "draining", "current"}

type nodeState struct {
	health  health
	problem string
	// When it got this health. Only `watch` sets it.
	since time.Time
}

// NodeState is the result of a node's latest probe.
type NodeState struct {
	URL string `json:"url"`
	// One of current, draining, stale, unknown, refusing and down.
	State string `json:"state"`
	// Why it is refusing or down.
	Problem string `json:"problem,omitempty"`
}

// Status is what a node knows of the gateway.
type Status struct {
	Name     string   `json:"name"`
	Networks []string `json:"networks"`
	// False if the node is stale.
	Current bool `json:"current"`
	// The host that has the NIC. Empty if there is none.
	Host string `json:"host"`
	// The node lacks the report that the probe has named.
	WantsVMs bool `json:"wantsVms"`
}

// Nodes returns the nodes in the order of the settings.
func (r *Relay) Nodes() []NodeState {
	states := make([]NodeState, len(r.nodes))
	for i, n := range r.nodes {
		state := n.state.Load()
		states[i] = NodeState{n.url, healthNames[state.health], state.problem}
	}
	return states
}

// Check probes each node once, and returns the same as Nodes. It is for commands that don't call Run.
func (r *Relay) Check(ctx context.Context) []NodeState {
	var group sync.WaitGroup
	for _, n := range r.nodes {
		group.Go(func() { n.state.Store(r.probe(ctx, n, r.limits.probeTimeout)) })
	}
	group.Wait()
	return r.Nodes()
}

// Ask returns the status from the first node that proves current, or else from a stale one. With a NIC, it names its host.
// It does not need Run, and leaves no trace in the request log.
func (r *Relay) Ask(ctx context.Context, nic *NIC) (Status, error) {
	type result struct {
		status Status
		err    error
	}
	results := make(chan result, len(r.nodes))
	for _, n := range r.nodes {
		go func() {
			status, _, err := r.askNode(ctx, n, statusRequest(nic, nil), r.limits.probeTimeout)
			if err != nil {
				err = fmt.Errorf("%s: %w", n.url, err)
			}
			results <- result{status, err}
		}()
	}
	var fallback *Status
	var problems []error
	for range r.nodes {
		switch next := <-results; {
		case next.err != nil:
			problems = append(problems, next.err)
		case next.status.Current:
			return next.status, nil
		default:
			fallback = &next.status
		}
	}
	if fallback == nil {
		return Status{}, errors.Join(problems...)
	}
	return *fallback, nil
}

func (r *Relay) askNode(ctx context.Context, n *node, question *request, timeout time.Duration) (status Status, isDraining bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	got, err := n.exchange(ctx, question, &r.limits, nil)
	if err != nil {
		return Status{}, false, err
	}
	defer got.close()
	if got.StatusCode != http.StatusOK {
		return Status{}, false, got.rejection()
	}
	if json.Unmarshal(got.start(), &status) != nil || status.Name == "" {
		return Status{}, false, errNoGateways
	}
	status.Name, status.Host = printable(status.Name), printable(status.Host)
	return status, got.isDraining(), nil
}

func (r *Relay) probe(ctx context.Context, n *node, timeout time.Duration) *nodeState {
	vms := r.report.Load()
	status, isDraining, err := r.askNode(ctx, n, statusRequest(nil, vms), timeout)
	if status.WantsVMs && vms != nil {
		r.sendReport(ctx, n, vms)
	}
	switch {
	case errors.As(err, new(denial)) || errors.Is(err, errNoGateways):
		return &nodeState{health: refusing, problem: err.Error()}
	case err != nil:
		return &nodeState{health: down, problem: err.Error()}
	case isDraining:
		return &nodeState{health: draining}
	case !status.Current:
		return &nodeState{health: stale}
	}
	return &nodeState{health: current}
}

// watch probes a node until the context ends. The time of a request can't tell a hung node from a long poll, but a probe
// beside it can. Requests leave a node only for one that does better, as in client/probe.go.
func (r *Relay) watch(ctx context.Context, n *node) {
	for {
		state := r.awaitProbe(ctx, n)
		if ctx.Err() != nil {
			return
		}
		// The fault may lie in the connection.
		if silent := errSilent.Error(); state.problem == silent && n.state.Load().problem == silent {
			n.retireAll()
		}
		r.setState(n, state)
		n.closeIdle(maxIdleTime)
		gap := min(minProbeGap, r.limits.probeInterval)
		time.Sleep(gap)
		select {
		case <-ctx.Done():
		case <-n.wake:
		case <-time.After(r.limits.probeInterval - gap):
		}
	}
}

// awaitProbe returns the result of a probe. It waits beyond the usual time only while no other node is much faster.
func (r *Relay) awaitProbe(ctx context.Context, n *node) *nodeState {
	n.pace.begin()
	defer n.pace.end()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	result := make(chan *nodeState, 1)
	go func() { result <- r.probe(ctx, n, r.limits.slowProbeTimeout) }()
	for wait := r.limits.probeTimeout; ; wait = r.limits.probeInterval {
		select {
		case state := <-result:
			return state
		case <-time.After(wait):
			if hasRivals, areFaster := r.rivalsOf(n); areFaster {
				cancel(errSilent)
			} else if !hasRivals {
				// This moves no request, and a late answer still counts.
				r.setState(n, &nodeState{health: down, problem: errSilent.Error()})
			}
		}
	}
}

func (r *Relay) setState(n *node, state *nodeState) {
	before := n.state.Load()
	if state.since = before.since; state.health != before.health {
		state.since = time.Now()
	}
	n.state.Store(state)
	r.logChange(n, before, state)
	best := down
	for _, other := range r.nodes {
		best = max(best, other.state.Load().health)
	}
	// After an election, the nodes are current again within moments of each other. So a stale one gets a second probe.
	staysStale := state.health == stale && before.health == stale
	if state.health < stale && best >= stale || staysStale && best == current {
		n.evict()
	}
}

// probeSoon is for a node that has failed a request, or is about to stop, although it counts as usable.
func (n *node) probeSoon() {
	if n.state.Load().health >= stale {
		select {
		case n.wake <- struct{}{}:
		default:
		}
	}
}

func (r *Relay) logChange(n *node, before, now *nodeState) {
	// Some problems differ each time, by a port number.
	hasNewReason := now.problem != n.loggedProblem && time.Since(n.loggedAt) >= logInterval
	if now.health == before.health && !hasNewReason {
		return
	}
	n.loggedProblem, n.loggedAt = now.problem, time.Now()
	message := "a node is " + healthNames[now.health]
	switch {
	case now.health >= draining:
		r.log.Info(message, "node", n.url)
	case now.problem == "":
		r.log.Warn(message, "node", n.url)
	default:
		r.log.Warn(message, "node", n.url, "reason", now.problem)
	}
}
