package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// This file decides which nodes the gateway knows, and which of them it uses. Callers must hold Relay.mutex. The nodes' side
// of the protocol is in member-directory.ts.

// The gateway remembers the members of this many clusters. So it can return to the original cluster after a mistaken restore.
const maxRosters = 3

const voter, learner, invited = "voter", "learner", "invited"

// identity is what a node says about itself. It is empty for a node of release 0.6.0.
type identity struct {
	Cluster string `json:"cluster"`
	ID      uint64 `json:"id"`
	Role    string `json:"role"`
	// The log index of the latest membership that the node knows.
	Index uint64 `json:"index"`
}

func (i identity) is(other identity) bool {
	return i.Cluster != "" && i.Cluster == other.Cluster && i.ID == other.ID
}

type member struct {
	ID uint64 `json:"id"`
	// The address of the member's manage port. A node leaves it empty while that member does not answer its peers.
	Address string `json:"address"`
}

// roster lists the members of one cluster that are trusted like voters.
type roster struct {
	Cluster string   `json:"cluster"`
	Index   uint64   `json:"index"`
	Members []member `json:"members"`
}

func findMember(members []member, id uint64) (member, bool) {
	if i := slices.IndexFunc(members, func(m member) bool { return m.ID == id }); i >= 0 {
		return members[i], true
	}
	return member{}, false
}

func (r *Relay) rosterOf(cluster string) *roster {
	if i := slices.IndexFunc(r.rosters, func(one *roster) bool { return one.Cluster == cluster }); i >= 0 {
		return r.rosters[i]
	}
	return nil
}

// hasSay tells whether the gateway trusts what the node says about its cluster. The node must be in the file's `nodes` or in a
// roster, and must not be an invited learner. A node that is only in `prefer` gains no trust by calling itself a voter.
func (n *node) hasSay() bool {
	return (n.isSeed || n.isAdvertised) && n.who.Cluster != "" && n.who.Role != invited
}

// isTeller tells whether the gateway may learn members from the node: it must be trusted (see hasSay) and current.
func (n *node) isTeller() bool {
	return n.hasSay() && n.probed.health == current
}

// learnFrom takes the members from a node's latest answer, unless another node knows a later membership.
func (r *Relay) learnFrom(n *node) (hasNews bool) {
	knowsMore := func(other *node) bool {
		isRecent := time.Since(other.heardAt) < r.limits.clusterGrace
		return other.hasSay() && isRecent && other.who.Cluster == n.who.Cluster && other.who.Index > n.who.Index
	}
	if !n.isTeller() || slices.ContainsFunc(r.nodes(), knowsMore) {
		return false
	}
	known := r.rosterOf(n.who.Cluster)
	if known == nil {
		if len(r.rosters) == maxRosters {
			// Only the cluster in use may replace the oldest roster. Otherwise the clusters would keep replacing each other.
			if n.who.Cluster != r.cluster {
				return false
			}
			r.rosters = r.rosters[1:]
		}
		known = &roster{Cluster: n.who.Cluster}
		r.rosters = append(r.rosters, known)
	}
	members := slices.Clone(n.said.Members)
	for i, m := range members {
		before, _ := findMember(known.Members, m.ID)
		members[i].Address = cmp.Or(m.Address, before.Address)
	}
	hasNews = known.Index != n.who.Index || !slices.Equal(known.Members, members)
	known.Index, known.Members = n.who.Index, members
	return hasNews
}

// chooseCluster decides which cluster guests use, if the nodes belong to several. It takes the one with the highest version
// among those with a current voter. The cluster in use counts as current for another clusterGrace, so that an election or a
// restart does not send guests to older data. If no voter is current, it compares the stale voters.
func (r *Relay) chooseCluster() {
	countsAsCurrent := func(n *node) bool {
		return n.probed.health == current || n.who.Cluster == r.cluster && time.Since(r.clusterCurrentAt) < r.limits.clusterGrace
	}
	voters := slices.DeleteFunc(slices.Clone(r.nodes()), func(n *node) bool {
		return !n.hasSay() || n.who.Role != voter || n.said == nil || n.probed.health < stale && !countsAsCurrent(n)
	})
	if len(voters) == 0 {
		r.cluster = ""
		return
	}
	best := slices.MaxFunc(voters, func(a, b *node) int {
		return cmp.Or(compareBools(countsAsCurrent(a), countsAsCurrent(b)), cmp.Compare(a.said.Version, b.said.Version),
			compareBools(a.who.Cluster == r.cluster, b.who.Cluster == r.cluster))
	})
	if r.cluster != best.who.Cluster {
		r.log.Info("using a cluster", "cluster", best.who.Cluster, "node", best.url, "version", best.said.Version)
		r.cluster, r.clusterCurrentAt = best.who.Cluster, time.Time{}
	}
	if slices.ContainsFunc(voters, func(n *node) bool { return n.who.Cluster == r.cluster && n.probed.health == current }) {
		r.clusterCurrentAt = time.Now()
	}
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// advertised returns the members of all rosters, by URL. If several clusters list a URL, the cluster in use wins.
func (r *Relay) advertised() map[string]identity {
	members := map[string]identity{}
	for _, one := range r.rosters {
		for _, m := range first(one.Members, maxNodes) {
			if url, ok := nodeURL("https://" + m.Address); ok && (members[url].Cluster == "" || one.Cluster == r.cluster) {
				members[url] = identity{Cluster: one.Cluster, ID: m.ID, Index: one.Index}
			}
		}
	}
	return members
}

// isListedAs tells whether an address in the gateway's file already reaches this member. The gateway then ignores the member's
// advertised address, which may be unreachable from here.
func (r *Relay) isListedAs(who identity) bool {
	return slices.ContainsFunc(r.listed, func(n *node) bool {
		// A stale node with an older membership may be the member's former machine, which has been replaced.
		isLeftBehind := n.probed.health == stale && n.who.Index < who.Index
		return n.hasSay() && n.who.is(who) && n.probed.health >= stale && !isLeftBehind
	})
}

// updateNodes rebuilds the list of known nodes from the gateway's file and the rosters, and stops probing the others.
func (r *Relay) updateNodes() {
	advertised, before, nodes := r.advertised(), r.nodes(), slices.Clone(r.listed)
	for _, url := range slices.Sorted(maps.Keys(advertised)) {
		hasURL := func(n *node) bool { return n.url == url }
		if !r.hasFixedNodes && !slices.ContainsFunc(r.listed, hasURL) && !r.isListedAs(advertised[url]) {
			nodes = append(nodes, r.nodeAt(url))
		}
	}
	for _, n := range nodes {
		who, isAdvertised := advertised[n.url]
		// Only the roster of the cluster in use can make a preferred node trusted. A member of a former cluster may be an
		// invited learner by now.
		n.isAdvertised = isAdvertised && (!n.isPreferred || r.cluster == "" || r.cluster == who.Cluster)
		// If the address does not answer, assume that it belongs to the member that the roster names.
		if isAdvertised && n.probed.health < stale && !n.who.is(who) {
			n.who, n.said = who, nil
		}
	}
	r.known.Store(&nodes)
	for _, n := range before {
		if !slices.Contains(nodes, n) {
			r.log.Info("forgot a node", "node", n.url)
			n.stop()
		}
	}
}

// nodeAt returns the known node, or starts a new one.
func (r *Relay) nodeAt(url string) *node {
	if i := slices.IndexFunc(r.nodes(), func(n *node) bool { return n.url == url }); i >= 0 {
		return r.nodes()[i]
	}
	n := newNode(url, r.secure, &r.metrics.handshakes)
	r.start(n)
	return n
}

// start probes a node until it is forgotten, or Run ends.
func (r *Relay) start(n *node) {
	if r.running == nil || r.running.Err() != nil {
		return
	}
	running := r.running
	ctx, stop := context.WithCancel(running)
	n.stop = stop
	r.watchers.Go(func() { r.tryNewConnections(ctx, n) })
	r.watchers.Go(func() {
		r.watch(ctx, n)
		// Close the connections once their last requests have ended; a POST can't move to another node. Evict repeatedly,
		// because a request may have chosen this node just before it was forgotten.
		for isLast := false; !isLast && running.Err() == nil; time.Sleep(min(minProbeGap, r.limits.probeInterval)) {
			isLast = n.closeIdle(0) == 0
			n.evict()
		}
		n.closeIdle(0)
	})
}

// whyUnused returns why guests must not use the node, or "" if they may.
func (r *Relay) whyUnused(n *node) string {
	known := r.rosterOf(n.who.Cluster)
	answersElsewhere := func(other *node) bool {
		isAhead := other.hasSay() && n.probed.health == stale && other.who.Index > n.who.Index
		return other.who.is(n.who) && other.probed.health >= stale && (n.probed.health == down || isAhead)
	}
	switch {
	case n.who.Cluster == "":
		if !n.isSeed && !n.isPreferred {
			return "it does not name its cluster, and the gateway's file does not list it"
		}
	case r.cluster != "" && n.who.Cluster != r.cluster:
		if n.probed.health == down {
			return "it does not answer, and was in another cluster"
		}
		return "it belongs to another cluster"
	case n.who.Role == invited:
		if !n.isSeed && !n.isPreferred {
			return "it is an invited learner that the gateway's file does not name"
		}
	case known != nil && known.Index >= n.who.Index && !slices.ContainsFunc(known.Members, func(m member) bool { return m.ID == n.who.ID }):
		return "it was removed from the cluster"
	case slices.ContainsFunc(r.nodes(), answersElsewhere):
		return "the member answers at another address"
	}
	return ""
}

// settle chooses the cluster, and sets each node's state from the latest probes. hasNews means that a list of nodes, or a
// node's health or identity, has changed.
func (r *Relay) settle(hasNews bool) {
	cluster := r.cluster
	if r.chooseCluster(); hasNews || r.cluster != cluster {
		r.updateNodes()
		r.isUnsaved.Store(true)
	}
	// If the file lists only learners, the operator wants to keep guests away from the voters. So prefer those learners.
	listsOnlyLearners := !slices.ContainsFunc(r.listed, func(n *node) bool {
		return n.isSeed && n.who.Role != learner && n.who.Role != invited
	})
	for _, n := range r.nodes() {
		before := n.state.Load()
		state := nodeState{health: n.probed.health, problem: n.probed.problem, since: before.since}
		state.isPreferred = state.health == current && (n.isPreferred || n.isSeed && listsOnlyLearners)
		if reason := r.whyUnused(n); reason != "" {
			state.health, state.problem = unused, reason
		}
		if state.health != before.health {
			state.since = time.Now()
		}
		n.state.Store(&state)
		r.logChange(n, before, &state)
		if state.health == unused {
			n.evict()
		}
	}
}
