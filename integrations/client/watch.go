package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// While no node is current, a watch looks for one this often.
const staleWait = 5 * time.Second

// Lets a gateway respond to a long poll with 204, which means that nothing has changed so far.
const renewHeader = "X-Metad-Renew"

// Watch follows one path through the nodes of a cluster. Its versions never decrease, unless the cluster is bootstrapped again.
// It downloads only what has changed, but returns whole values, which belong to the caller. It is not safe for concurrent use.
type Watch struct {
	client *Client
	path   string
	// The nodes at the last call, and the index of the one in use.
	nodes []*node
	node  int
	last  snapshot
	// Whether a linearizable read has succeeded. Until then, a state may be older than one that an earlier process has seen.
	isProven bool
	// Whether the last linearizable read was refused because of an overload.
	wasProofShed bool
	overloads    overloads
	// Whether the next request may be a long poll. After a failure it must be a plain read, because a long poll would miss
	// that a new cluster has reached the same version with other data.
	canWait bool
	// Whether a gateway has ever kept a long poll open for its renewal.
	wasRenewed bool
	// Failures in a row. Only a successful long poll resets the count. If a plain read did, a node that refuses only long
	// polls would make the watch spin.
	failures int
}

// Watch returns a watch for the path. It sends no request yet.
func (c *Client) Watch(path string) *Watch {
	return &Watch{client: c, path: path, overloads: overloads{}}
}

// updateNodes moves the watch to a new node if that has the lowest rank. Of all clients, each new node therefore gets an equal
// share, and no other client moves (rendezvous hashing).
func (w *Watch) updateNodes(ctx context.Context) {
	old := w.nodes
	w.nodes = w.client.nodes.resolve(ctx)
	next := slices.MinFunc(w.nodes, byRank)
	if old == nil || !slices.Contains(w.nodes, old[w.node]) {
		// The name may now lead to another cluster.
		w.canWait = false
	} else if slices.Contains(old, next) {
		next = old[w.node]
	}
	w.node = slices.Index(w.nodes, next)
	maps.DeleteFunc(w.overloads, func(n *node, _ overload) bool { return !slices.Contains(w.nodes, n) })
}

// Doubt tells the watch that another process may have seen a newer version. Its states are stale until a linearizable read succeeds.
func (w *Watch) Doubt() {
	w.isProven = false
}

// Read queries each node at most once, and returns the state of the first current one. Without one, it returns the newest stale state.
// If all nodes are overloaded, it first waits as long as they have requested.
func (w *Watch) Read(ctx context.Context, claim Claim) (State, error) {
	var best *snapshot
	var problems []error
	w.updateNodes(ctx)
	first, nodes := w.node, w.nodes
	w.overloads.awaitAny(ctx, nodes)
	for i := range nodes {
		node := (first + i) % len(nodes)
		state, err := w.readFrom(ctx, nodes[node], claim)
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", nodes[node], err))
			if errors.Is(err, errUnregistered) {
				// Drop the responses of stale nodes: they may still know a host that has been removed.
				best, w.node = nil, node
				break
			}
			continue
		}
		if best == nil || !state.Stale || state.Version > best.Version {
			best, w.node = &state, node
		}
		if !state.Stale {
			break
		}
	}
	w.canWait = best != nil
	if best == nil {
		return State{}, errors.Join(problems...)
	}
	if best.Stale && !w.last.Stale {
		w.client.options.Log.Warn("no node is up to date, so the metadata may be stale", "path", w.path, "version", best.Version)
	}
	w.last = *best
	return w.export(), nil
}

// export returns the last state. A caller who modifies its value must not corrupt the base of the next patch.
func (w *Watch) export() State {
	state := w.last.State
	if tree, isTree := state.Value.(Tree); isTree && !w.client.options.SharedValues {
		state.Value = cloned(tree)
	}
	return state
}

func (w *Watch) readFrom(ctx context.Context, node *node, claim Claim) (snapshot, error) {
	// Repeat only the refused read. An overloaded node rarely admits two reads in a row.
	if w.wasProofShed {
		if proven, err := w.prove(ctx, node); err == nil || w.wasProofShed {
			return proven, err
		}
	}
	state, err := w.ask(ctx, node, w.request(claim))
	if err != nil {
		return snapshot{}, err
	}
	if !state.Stale && (!w.isProven || state.Version < w.last.Version) {
		if proven, err := w.prove(ctx, node); err == nil || w.wasProofShed {
			return proven, err
		}
		state.Stale = true
	}
	if state.Version < w.last.Version {
		return snapshot{}, fmt.Errorf("the node is behind: it has version %d, but the client has seen version %d", state.Version, w.last.Version)
	}
	return state, nil
}

// prove sends a linearizable read, which returns at least every version that this cluster has ever shown. If the result is still
// older than the watch's version, the cluster is a new one.
func (w *Watch) prove(ctx context.Context, node *node) (snapshot, error) {
	r := w.request(Claim{})
	r.query.Set("consistency", "linearizable")
	proven, err := w.ask(ctx, node, r)
	if w.wasProofShed = isOverload(err); err != nil {
		return proven, err
	}
	if proven.Version < w.last.Version {
		w.client.options.Log.Warn("the version has decreased, which means that the cluster was replaced; following the new cluster", "path", w.path, "version", proven.Version, "before", w.last.Version)
	}
	w.isProven, proven.Stale = true, false
	return proven, nil
}

// Next returns the state after a change, or after a time-out of at most `atMost`. The first call returns at once.
// After an error, call it again: it pauses as long as necessary.
func (w *Watch) Next(ctx context.Context, claim Claim, atMost time.Duration) (State, error) {
	return w.next(ctx, claim, atMost, false)
}

// NextIdle is like Next, for a caller that needs no newer version while its value stays the same. After a time-out it may return
// the last state again. A gateway then keeps the long poll open at its node, if the next call follows at once.
func (w *Watch) NextIdle(ctx context.Context, claim Claim, atMost time.Duration) (State, error) {
	return w.next(ctx, claim, atMost, !w.last.Stale && atMost >= w.client.options.Wait)
}

func (w *Watch) next(ctx context.Context, claim Claim, atMost time.Duration, renews bool) (State, error) {
	if w.updateNodes(ctx); w.canWait {
		state, err := w.wait(ctx, claim, atMost, renews)
		if ctx.Err() != nil {
			return State{}, ctx.Err()
		}
		if errors.Is(err, errHandover) {
			w.failures++
		} else if err != nil {
			w.client.options.Log.Warn("the long poll failed", "path", w.path, "node", w.nodes[w.node], "error", err)
			w.node = (w.node + 1) % len(w.nodes)
			w.failures++
		} else if !state.Stale && w.isProven {
			w.last = state
			return w.export(), nil
		}
	}
	// The first failover has no pause.
	Sleep(ctx, w.client.options.Backoff.After(w.failures-1))
	// Send no claim, because its version may belong to an earlier cluster.
	state, err := w.Read(ctx, Claim{})
	if err != nil && ctx.Err() == nil {
		w.failures++
	}
	return state, err
}

func (w *Watch) wait(ctx context.Context, claim Claim, atMost time.Duration, renews bool) (snapshot, error) {
	r := w.request(claim)
	r.hold = max(min(w.client.options.Wait, atMost), time.Millisecond)
	if w.last.Stale {
		r.hold = min(r.hold, staleWait)
	} else {
		// The node then ends the long poll as soon as it is stale.
		r.header.Set("X-Metad-Stale", "refuse")
	}
	if renews {
		r.header.Set(renewHeader, "true")
		r.isIdle = w.wasRenewed
	}
	r.query.Set("wait", "true")
	// Only long polls have a base. So the read that follows a failure replaces a copy that may have come from a damaged node.
	if w.last.cursor != "" {
		r.query.Set("base", w.last.cursor)
	}
	r.query.Set("prev_version", strconv.FormatUint(w.last.Version, 10))
	r.query.Set("timeout", strconv.FormatFloat(r.hold.Seconds(), 'f', 3, 64))
	asked := time.Now()
	state, err := w.ask(ctx, w.nodes[w.node], r)
	if err != nil {
		return snapshot{}, err
	}
	if state.Version < w.last.Version {
		return snapshot{}, fmt.Errorf("the node has only version %d, which is older than a version that the client has already seen", state.Version)
	}
	if state.Version == w.last.Version {
		// A proxy or a stopping node may respond to a long poll at once. Pause, so that the watch does not spin.
		Sleep(ctx, min(r.hold, w.client.options.Backoff.First)-time.Since(asked))
	}
	w.failures = 0
	return state, nil
}

func (w *Watch) request(claim Claim) request {
	query := claim.query()
	query.Set("envelope", "true")
	query.Set("patch", "true")
	return request{method: http.MethodGet, path: w.path, query: query, header: http.Header{"Accept": {"application/json"}}}
}

func (w *Watch) ask(ctx context.Context, node *node, r request) (snapshot, error) {
	answer, err := w.overloads.send(ctx, w.client, node, r)
	if err != nil {
		return snapshot{}, err
	}
	if answer.status == http.StatusNoContent && r.header[renewHeader] != nil {
		w.wasRenewed = true
		return w.last, nil
	}
	if !r.query.Has("base") {
		return answer.state(snapshot{})
	}
	return answer.state(w.last)
}
