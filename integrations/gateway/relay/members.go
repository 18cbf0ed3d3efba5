package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// Which nodes a gateway knows, and which of them it uses. All of this needs Relay.mutex. The other side is
// member-directory.ts of the nodes.

// A cluster's members are forgotten only when this many later clusters have answered. So a restore that was a mistake
// does not cut the gateway off from the original.
const maxRosters = 3

const voter, learner, invited = "voter", "learner", "invited"

// identity is what a node says of itself. That of a node of release 0.6.0 is empty.
type identity struct {
	Cluster string `json:"cluster"`
	ID      uint64 `json:"id"`
	Role    string `json:"role"`
	// Of the latest membership that it knows. Later ones have higher indexes.
	Index uint64 `json:"index"`
}

func (i identity) is(other identity) bool {
	return i.Cluster != "" && i.Cluster == other.Cluster && i.ID == other.ID
}

type member struct {
	ID uint64 `json:"id"`
	// Of its manage port. In an answer, it is empty while the member does not answer its peers.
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

// hasSay tells whether the gateway believes what a node says of its cluster. A node that the file has only in `prefer` can't
// gain that by calling itself a voter.
func (n *node) hasSay() bool {
	return (n.isSeed || n.isAdvertised) && n.who.Cluster != "" && n.who.Role != invited
}

// isTeller tells whether the node has a say, and is current.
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
			// Otherwise the clusters would push each other out without end.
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

// chooseCluster takes the cluster with the highest version among those with a current voter. The one in use counts as
// current for clusterGrace longer, so that an election or a restart does not send guests to older data. If no voter is
// current, the stale ones decide.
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

// advertised returns the members of all rosters by their URLs. If clusters share a URL, the one in use has it.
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

// isListedAs tells whether an address of the file leads to a member. The advertised one is then not needed, and may not
// even work from here.
func (r *Relay) isListedAs(who identity) bool {
	return slices.ContainsFunc(r.listed, func(n *node) bool {
		// This may be a machine that another one has replaced.
		isLeftBehind := n.probed.health == stale && n.who.Index < who.Index
		return n.hasSay() && n.who.is(who) && n.probed.health >= stale && !isLeftBehind
	})
}

// updateNodes makes the nodes those of the file and of the rosters.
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
		// A former cluster's word is not enough for a preferred node, which may be an invited learner by now.
		n.isAdvertised = isAdvertised && (!n.isPreferred || r.cluster == "" || r.cluster == who.Cluster)
		// An address that does not answer counts as the member that advertises it.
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
		// This waits for POSTs, which can't move. It evicts more than once, because a request may just have chosen the node.
		for isLast := false; !isLast && running.Err() == nil; time.Sleep(min(minProbeGap, r.limits.probeInterval)) {
			isLast = n.closeIdle(0) == 0
			n.evict()
		}
		n.closeIdle(0)
	})
}

// whyUnused returns "" for a node that guests may use.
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

// settle brings the nodes and their states in line with the latest probes. News are a change of a list, a health or an identity.
func (r *Relay) settle(hasNews bool) {
	cluster := r.cluster
	if r.chooseCluster(); hasNews || r.cluster != cluster {
		r.updateNodes()
		r.isUnsaved.Store(true)
	}
	// A file with only learners is meant to keep guests away from the voters.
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
