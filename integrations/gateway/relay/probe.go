package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// This file has the health checks. The gateway sends each node a status request, called a probe. If the node offers heartbeats
// (heartbeats.go), the next probe follows when they stop, and otherwise after about a second.

// A failed request triggers an early probe, but probes are always at least this far apart.
const minProbeGap = 100 * time.Millisecond

// health is what a probe shows of a node. Higher is better.
type health int

const (
	// Guests must not use the node, even if it is healthy. This state comes from whyUnused, never from a probe.
	unused health = iota
	// The node is unreachable or hangs, or it resets connections because it is quarantined or has not caught up.
	down
	// The node does not know the gateway's key, perhaps because it was wiped. Or it does not accept the gateway's protocol.
	refusing
	// No probe has completed yet.
	unknown
	// The node responds, but its data may be out of date.
	stale
	// The node is about to stop, and closes its long polls and streams itself.
	draining
	// The node responds with up-to-date data.
	current
)

var healthNames = [...]string{"unused", "down", "refusing", "unknown", "stale", "draining", "current"}

type probeResult struct {
	health  health
	problem string
	// Nil if the node returned no status.
	status *Status
}

type nodeState struct {
	health  health
	problem string
	// When its health or isSlow last changed.
	since       time.Time
	isPreferred bool
	// Only a current node is marked as slow. The delay is 0 if it is unknown.
	isSlow bool
	delay  time.Duration
	// The cluster that the node's data belongs to. It is empty until a node has responded.
	cluster string
	// Whether the gateway trusts the versions that the node reports, and if so, the node's version at the last probe.
	isTrusted bool
	version   uint64
}

// NodeState is the result of a node's latest probe.
type NodeState struct {
	URL string `json:"url"`
	// One of current, draining, stale, unknown, refusing, down and unused.
	State string `json:"state"`
	// Why the node is refusing, down or unused. For a current node, it is set only if the node is slow.
	Problem string `json:"problem,omitempty"`
}

// Status is a node's response to a probe, or to Ask.
type Status struct {
	Name     string   `json:"name"`
	Networks []string `json:"networks"`
	// False if the node is stale.
	Current bool `json:"current"`
	// The host that has the NIC. Empty if there is none.
	Host string `json:"host"`
	// Whether the node requests the gateway's report (report.go), because the node does not know the digest in the probe.
	WantsVMs bool `json:"wantsVms"`
	// If not empty, the node requests an inventory (inventory.go) with this id.
	WantsInventory string `json:"wantsInventory"`
	// The remaining fields are set only in the response to a probe. An invited learner sends neither a version nor members.
	Node    identity `json:"node"`
	Version uint64   `json:"version"`
	Members []member `json:"members"`
	// The version at which the node's cluster was last restored from a backup, or 0.
	RestoredAt uint64 `json:"restoredAt"`
	// The extra time between two probes that a node with many gateways requests.
	RestMs uint16 `json:"restMs"`
	// How long a request waits for a read barrier at the node. A node that omits it is too old for this gateway.
	BarrierMs *uint32 `json:"barrierMs"`
	// How many times the node has reloaded its certificates.
	Reloads int `json:"reloads"`
	// Whether the node offers heartbeats on this connection.
	HasHeartbeats bool `json:"heartbeats"`
	// The revision of the gateway's assignment, or 0.
	Assignment uint64 `json:"assignment"`
}

// Nodes returns the nodes of the configuration file in their order, followed by the nodes discovered through probes.
func (r *Relay) Nodes() []NodeState {
	return mapSlice(r.nodes(), func(n *node) NodeState {
		state := n.state.Load()
		problem := state.problem
		if state.isSlow {
			problem = fmt.Sprintf("marked as slow, so guests use other nodes first; its delay is now %d ms", state.delay.Milliseconds())
		}
		return NodeState{n.url, healthNames[state.health], problem}
	})
}

// Check probes each node once, and returns the same as Nodes. It is for commands that don't call Run.
func (r *Relay) Check(ctx context.Context) []NodeState {
	var group sync.WaitGroup
	// The second round probes the members that the first round discovered.
	for round := range 2 {
		for _, n := range r.nodes() {
			if round == 0 || n.state.Load().health == unknown {
				group.Go(func() {
					names.Prepare(ctx, n.address)
					r.setState(n, r.probe(ctx, n, r.limits.probeTimeout))
				})
			}
		}
		group.Wait()
	}
	return r.Nodes()
}

// Ask queries all usable nodes, and returns the first response from a current node, or else a stale response. If a NIC is
// given, the status includes the NIC's host. Ask works without Run, and does not appear in the nodes' request log.
func (r *Relay) Ask(ctx context.Context, nic *NIC) (Status, error) {
	type result struct {
		status  Status
		err     error
		wasDown bool
	}
	nodes := slices.DeleteFunc(slices.Clone(r.nodes()), func(n *node) bool { return n.state.Load().health == unused })
	if len(nodes) == 0 {
		return Status{}, failures{}
	}
	results := make(chan result, len(nodes))
	// Once a stale response has arrived, don't wait for nodes that are known to be down.
	awaited := 0
	for _, n := range nodes {
		wasDown := n.state.Load().health == down
		if !wasDown {
			awaited++
		}
		go func() {
			status, _, err := r.queryStatus(ctx, n, statusRequest(nic, nil), r.limits.probeTimeout)
			if err != nil {
				err = fmt.Errorf("%s: %w", n.url, err)
			}
			results <- result{status, err, wasDown}
		}()
	}
	var fallback *Status
	var problems []error
	for range nodes {
		next := <-results
		switch {
		case next.err != nil:
			problems = append(problems, next.err)
		case next.status.Current:
			return next.status, nil
		default:
			fallback = &next.status
		}
		if !next.wasDown {
			awaited--
		}
		if fallback != nil && awaited == 0 {
			break
		}
	}
	if fallback == nil {
		return Status{}, errors.Join(problems...)
	}
	return *fallback, nil
}

func (r *Relay) queryStatus(ctx context.Context, n *node, query *request, timeout time.Duration) (status Status, isDraining bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := n.exchange(ctx, query, &r.limits, nil)
	if err != nil {
		return Status{}, false, err
	}
	defer resp.close()
	if resp.StatusCode != http.StatusOK {
		return Status{}, false, resp.rejection()
	}
	body, err := resp.bodyPrefix()
	if err != nil {
		return Status{}, false, normalizeError(resp.Request.Context(), err)
	}
	status, err = parseStatus(body)
	status.HasHeartbeats = status.HasHeartbeats && !resp.isDraining()
	return status, resp.isDraining(), err
}

func parseStatus(text []byte) (status Status, err error) {
	if json.Unmarshal(text, &status) != nil || status.Name == "" {
		return Status{}, errNoGateways
	}
	status.Name, status.Host = printable(status.Name), printable(status.Host)
	return status, nil
}

// sendWanted sends the report and the inventory, if the node has requested them.
func (r *Relay) sendWanted(ctx context.Context, n *node, status Status) {
	if report := r.report.Load(); status.WantsVMs && report != nil {
		r.sendReport(ctx, n, report)
	}
	if status.WantsInventory != "" && r.listVMs != nil {
		r.sendInventory(ctx, n, status.WantsInventory)
	}
}

func (r *Relay) probe(ctx context.Context, n *node, timeout time.Duration) probeResult {
	status, isDraining, err := r.queryStatus(ctx, n, statusRequest(nil, r.report.Load()), timeout)
	if err == nil && status.BarrierMs == nil {
		return failedProbe(errTooOld)
	}
	r.sendWanted(ctx, n, status)
	switch {
	case err != nil:
		return failedProbe(err)
	case isDraining:
		return probeResult{health: draining, status: &status}
	}
	return resultOf(status)
}

func failedProbe(err error) probeResult {
	if IsDenied(err) || errors.Is(err, errNoGateways) || errors.Is(err, errTooOld) {
		return probeResult{health: refusing, problem: err.Error()}
	}
	return probeResult{health: down, problem: err.Error()}
}

func resultOf(status Status) probeResult {
	if !status.Current {
		return probeResult{health: stale, status: &status}
	}
	return probeResult{health: current, status: &status}
}

// probeLoop probes a node until the context ends. Probes are needed because a long poll on a hung node looks like any other long
// poll. Requests leave a node only if another node is healthier, as in client/probe.go.
func (r *Relay) probeLoop(ctx context.Context, n *node) {
	for {
		result := r.awaitProbe(ctx, n)
		if ctx.Err() != nil {
			return
		}
		// After two unanswered probes, try a new connection: the old one may be broken. Reading `lastProbe` without the mutex is
		// safe, because only this goroutine writes it.
		if result.problem == errSilent.Error() && n.lastProbe.problem == result.problem {
			n.retireAll()
		}
		r.setState(n, result)
		n.closeIdle(maxIdleTime)
		gap := min(minProbeGap, r.limits.probeInterval)
		gapEnd := time.Now().Add(gap)
		if result.status != nil && result.status.HasHeartbeats {
			r.followHeartbeats(ctx, n)
		}
		time.Sleep(time.Until(gapEnd))
		select {
		case <-ctx.Done():
		case <-n.wake:
		case <-time.After(r.limits.probeInterval - gap):
			if result.health == current {
				n.extraPause(ctx, min(time.Duration(result.status.RestMs)*time.Millisecond, r.limits.maxExtraPause))
			}
		}
	}
}

// extraPause delays the next probe by the time that a busy node has requested. The pause is cut short by a new report, or by a
// guest's request other than a long poll or a stream.
func (n *node) extraPause(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-n.wake:
	case <-n.endPause:
	case <-time.After(duration):
	}
}

func signal(channel chan<- struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

func (r *Relay) awaitProbe(ctx context.Context, n *node) probeResult {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// A busy node accepts connections slowly, in the order of their arrival. If each probe gave up its connection after
	// probeTimeout, the gateways would keep returning to the end of that queue, and the node would serve only abandoned
	// handshakes. The node is already marked as down, so this wait delays no failover.
	if n.lastProbe.problem == errSilent.Error() {
		if err := n.connect(ctx, &r.limits); err != nil {
			return failedProbe(normalizeError(ctx, err))
		}
	}
	results := make(chan probeResult, 1)
	go func() { results <- r.probe(ctx, n, r.limits.slowProbeTimeout) }()
	result, _ := r.awaitHealth(n, results, 0)
	return result
}

func (r *Relay) setState(n *node, result probeResult) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	// Evict requests from a stale node only if it is still stale a moment later. After an election, all nodes become
	// current at almost the same time, so a single stale result may only have come a moment too early.
	staysStale := result.health == stale && n.lastProbe.health == stale && time.Since(n.state.Load().since) > r.limits.probeInterval/2
	health, ident := n.lastProbe.health, n.identity
	if n.lastProbe = result; result.status != nil {
		n.lastStatus, n.lastStatusAt, n.identity = result.status, time.Now(), result.status.Node
	}
	n.isTooOld = result.problem == errTooOld.Error() || n.isTooOld && result.status == nil
	r.observeDelay(n)
	r.updateStates(r.learnFrom(n) || result.health != health || n.identity != ident)
	if r.running != nil {
		r.fetchAssignment(r.running, n)
	}
	_, best := r.healthiest(func(*node) uint64 { return 0 }, nil)
	if best != nil && (result.health < stale && best.health >= stale || staysStale && best.health == current) {
		n.evict()
	}
}

// probeSoon triggers an early probe if the node is still considered usable. Call it when a request suggests that it is not.
func (n *node) probeSoon() {
	if n.state.Load().health >= stale {
		signal(n.wake)
	}
}

func (r *Relay) logChange(n *node, before, now *nodeState) {
	// Log a changed reason at most once in logInterval, because some errors contain a different port number each time.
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
