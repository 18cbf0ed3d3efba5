package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// This file implements service discovery. The gateway starts with the nodes in its configuration file, learns the other members
// from probe responses, and decides which nodes guests may use. Callers must hold Relay.mutex. The nodes' side of the protocol
// is in member-directory.ts.

// The gateway remembers the members of this many clusters. So it can return to the original cluster after a mistaken restore.
const maxClusters = 3

// The roles of a node. An invited learner has joined with an invitation, and is trusted less than the other members.
const voter, learner, invited = "voter", "learner", "invited"

// identity is what a node says about itself. It is empty until the node has responded, or a member list has its URL.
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
	// The address of the member's manage port. A node leaves it empty while the member's peers cannot reach the member.
	Address string `json:"address"`
}

// memberList has the members of one cluster, without its invited learners. Index is the log index of that membership.
type memberList struct {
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

func (r *Relay) memberListOf(cluster string) *memberList {
	if i := slices.IndexFunc(r.memberLists, func(one *memberList) bool { return one.Cluster == cluster }); i >= 0 {
		return r.memberLists[i]
	}
	return nil
}

// isTrusted tells whether the gateway trusts what the node says about its cluster. The node must be in the file's `nodes` or in a
// member list, and must not be an invited learner. A node that is only in `prefer` gains no trust by calling itself a voter.
func (n *node) isTrusted() bool {
	return (n.isSeed || n.isAdvertised) && n.identity.Cluster != "" && n.identity.Role != invited
}

// isTrustedAndCurrent tells whether the gateway may learn members from the node.
func (n *node) isTrustedAndCurrent() bool {
	return n.isTrusted() && n.lastProbe.health == current
}

// learnFrom updates the member list from the node's latest status, unless another node knows a newer membership.
func (r *Relay) learnFrom(n *node) (hasChanged bool) {
	hasNewerMembership := func(other *node) bool {
		isRecent := time.Since(other.lastStatusAt) < r.limits.clusterGrace
		return other.isTrusted() && isRecent && other.identity.Cluster == n.identity.Cluster && other.identity.Index > n.identity.Index
	}
	if !n.isTrustedAndCurrent() || slices.ContainsFunc(r.nodes(), hasNewerMembership) {
		return false
	}
	known := r.memberListOf(n.identity.Cluster)
	if known == nil {
		if len(r.memberLists) == maxClusters {
			// Only the cluster in use may replace the oldest member list. Otherwise the clusters would keep replacing each other.
			if n.identity.Cluster != r.cluster {
				return false
			}
			r.memberLists = r.memberLists[1:]
		}
		known = &memberList{Cluster: n.identity.Cluster}
		r.memberLists = append(r.memberLists, known)
	}
	members := slices.Clone(n.lastStatus.Members)
	for i, m := range members {
		before, _ := findMember(known.Members, m.ID)
		members[i].Address = cmp.Or(m.Address, before.Address)
	}
	hasChanged = known.Index != n.identity.Index || !slices.Equal(known.Members, members)
	known.Index, known.Members = n.identity.Index, members
	return hasChanged
}

// chooseCluster decides which cluster guests use, if the nodes belong to several. Among the clusters with a current voter, it
// picks the one that was restored last, or else the one with the highest version. The version alone would not do, because an
// old cluster skips ahead when its voters restart. The cluster in use is considered current for a further clusterGrace, so that
// an election or a restart does not send guests to older data. If no voter is current, it compares the stale voters.
func (r *Relay) chooseCluster() {
	countsAsCurrent := func(n *node) bool {
		return n.lastProbe.health == current || n.identity.Cluster == r.cluster && time.Since(r.clusterCurrentAt) < r.limits.clusterGrace
	}
	voters := slices.DeleteFunc(slices.Clone(r.nodes()), func(n *node) bool {
		return !n.isTrusted() || n.identity.Role != voter || n.lastStatus == nil || n.lastProbe.health < stale && !countsAsCurrent(n)
	})
	if len(voters) == 0 {
		r.cluster = ""
		return
	}
	best := slices.MaxFunc(voters, func(a, b *node) int {
		return cmp.Or(compareBools(countsAsCurrent(a), countsAsCurrent(b)), cmp.Compare(a.lastStatus.RestoredAt, b.lastStatus.RestoredAt),
			cmp.Compare(a.lastStatus.Version, b.lastStatus.Version), compareBools(a.identity.Cluster == r.cluster, b.identity.Cluster == r.cluster))
	})
	if r.cluster != best.identity.Cluster {
		r.log.Info("selected the cluster that serves guests", "cluster", best.identity.Cluster, "node", best.url, "version", best.lastStatus.Version)
		r.cluster, r.clusterCurrentAt = best.identity.Cluster, time.Time{}
	}
	if slices.ContainsFunc(voters, func(n *node) bool { return n.identity.Cluster == r.cluster && n.lastProbe.health == current }) {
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

// advertised returns the members of all member lists, by URL. If several clusters list a URL, the cluster in use wins.
func (r *Relay) advertised() map[string]identity {
	members := map[string]identity{}
	for _, one := range r.memberLists {
		for _, m := range firstN(one.Members, maxNodes) {
			if url, ok := nodeURL("https://" + m.Address); ok && (members[url].Cluster == "" || one.Cluster == r.cluster) {
				members[url] = identity{Cluster: one.Cluster, ID: m.ID, Index: one.Index}
			}
		}
	}
	return members
}

// isConfiguredAs tells whether an address in the gateway's file already reaches this member. The gateway then ignores the member's
// advertised address, which may be unreachable from here.
func (r *Relay) isConfiguredAs(ident identity) bool {
	return slices.ContainsFunc(r.configured, func(n *node) bool {
		// A stale node with an older membership may be the member's former machine, which has been replaced.
		mayBeReplaced := n.lastProbe.health == stale && n.identity.Index < ident.Index
		return n.isTrusted() && n.identity.is(ident) && n.lastProbe.health >= stale && !mayBeReplaced
	})
}

// updateNodes rebuilds the list of known nodes from the gateway's file and the member lists, and stops probing the others.
func (r *Relay) updateNodes() {
	advertised, before, nodes := r.advertised(), r.nodes(), slices.Clone(r.configured)
	for _, url := range slices.Sorted(maps.Keys(advertised)) {
		hasURL := func(n *node) bool { return n.url == url }
		if !r.hasFixedNodes && !slices.ContainsFunc(r.configured, hasURL) && !r.isConfiguredAs(advertised[url]) {
			nodes = append(nodes, r.nodeAt(url))
		}
	}
	for _, n := range nodes {
		ident, isAdvertised := advertised[n.url]
		// Only the member list of the cluster in use can make a preferred node trusted. A member of a former cluster may be an
		// invited learner by now.
		n.isAdvertised = isAdvertised && (!n.isPreferred || r.cluster == "" || r.cluster == ident.Cluster)
		// If the address does not respond, assume that it belongs to the member that is listed with it.
		if isAdvertised && n.lastProbe.health < stale && !n.identity.is(ident) {
			n.identity, n.lastStatus = ident, nil
		}
	}
	r.known.Store(&nodes)
	for _, n := range before {
		if !slices.Contains(nodes, n) {
			r.log.Info("removed a node from the gateway's node list", "node", n.url)
			n.stop()
		}
	}
}

// nodeAt returns the known node, or starts a new one.
func (r *Relay) nodeAt(url string) *node {
	if i := slices.IndexFunc(r.nodes(), func(n *node) bool { return n.url == url }); i >= 0 {
		return r.nodes()[i]
	}
	n := newNode(url, r.tlsConfig, &r.metrics.handshakes)
	r.start(n)
	return n
}

// start probes a node until the node is dropped from the known nodes, or the context of Run is canceled.
func (r *Relay) start(n *node) {
	if r.running == nil || r.running.Err() != nil {
		return
	}
	running := r.running
	ctx, stop := context.WithCancel(running)
	n.stop = stop
	r.probeLoops.Go(func() { r.tryNewConnections(ctx, n) })
	r.probeLoops.Go(func() { r.measureRoundTrips(ctx, n) })
	r.probeLoops.Go(func() {
		r.probeLoop(ctx, n)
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
	known := r.memberListOf(n.identity.Cluster)
	answersElsewhere := func(other *node) bool {
		isAhead := other.isTrusted() && n.lastProbe.health == stale && other.identity.Index > n.identity.Index
		return other.identity.is(n.identity) && other.lastProbe.health >= stale && (n.lastProbe.health == down || isAhead)
	}
	switch {
	case n.isTooOld:
		return errTooOld.Error()
	case n.identity.Cluster == "":
		if !n.isSeed && !n.isPreferred {
			return "it does not report a cluster id, and the gateway's configuration file does not list it"
		}
	case r.cluster != "" && n.identity.Cluster != r.cluster:
		if n.lastProbe.health == down {
			return "it does not respond, and was last seen in another cluster"
		}
		return "it belongs to another cluster"
	case n.identity.Role == invited:
		if !n.isSeed && !n.isPreferred {
			return "it is an invited learner (a read-only node) that the gateway's configuration file does not list"
		}
	case known != nil && known.Index >= n.identity.Index && !slices.ContainsFunc(known.Members, func(m member) bool { return m.ID == n.identity.ID }):
		return "it was removed from the cluster"
	case slices.ContainsFunc(r.nodes(), answersElsewhere):
		return "the same member responds at another address"
	}
	return ""
}

// updateStates chooses the cluster, and sets each node's state from the latest probes. hasChanged means that a list of nodes, or a
// node's health or identity, has changed.
func (r *Relay) updateStates(hasChanged bool) {
	cluster := r.cluster
	if r.chooseCluster(); hasChanged || r.cluster != cluster {
		r.updateNodes()
		r.isUnsaved.Store(true)
	}
	// If the file lists only learners, the operator wants to keep guests away from the voters. So prefer those learners.
	listsOnlyLearners := !slices.ContainsFunc(r.configured, func(n *node) bool {
		return n.isSeed && n.identity.Role != learner && n.identity.Role != invited
	})
	for _, n := range r.nodes() {
		before := n.state.Load()
		state := nodeState{health: n.lastProbe.health, problem: n.lastProbe.problem, since: before.since}
		state.isPreferred = state.health == current && (n.isPreferred || n.isSeed && listsOnlyLearners)
		state.cluster, state.isTrusted = cmp.Or(n.identity.Cluster, r.cluster), n.isTrusted()
		if state.isTrusted && n.lastStatus != nil {
			state.version = n.lastStatus.Version
		}
		if reason := r.whyUnused(n); reason != "" {
			state.health, state.problem = unused, reason
		}
		state.isSlow, state.delay = state.health == current && n.slowness.isSlow, n.delay()
		if state.health != before.health || state.isSlow != before.isSlow {
			state.since = time.Now()
		}
		n.state.Store(&state)
		r.logChange(n, before, &state)
		if state.health == unused {
			n.evict()
		} else if state.isSlow && !before.isSlow {
			n.movePolls()
		}
	}
}
