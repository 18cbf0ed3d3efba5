package relay

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// findings are the connection problems that only the gateway can detect. It shows them in `status`, and reports them to the
// nodes.
type findings struct {
	// Members that their peers can reach, but to which this gateway cannot open a new connection.
	unreachable []failure
	// Current voters of a cluster that the gateway does not use.
	otherClusters []string
	warnings      []string
}

func (r *Relay) findings() (found findings) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, n := range r.nodes() {
		state := n.state.Load()
		hasLasted := time.Since(state.since) >= r.limits.downGrace
		switch {
		case n.isTooOld:
			found.warnings = append(found.warnings, "guests cannot use "+n.url+", because "+errTooOld.Error())
		case state.health == refusing && hasLasted && slices.ContainsFunc(r.nodes(), (*node).isTrustedAndCurrent):
			found.warnings = append(found.warnings, n.url+" refuses this gateway although other nodes accept it, which can happen after a restore: "+n.lastProbe.problem)
		case n.isPreferred && state.health == down && hasLasted && n.identity.Cluster == "":
			found.warnings = append(found.warnings, "the preferred node "+n.url+" has never responded: "+stableText(state.problem))
		case n.isTrustedAndCurrent() && n.identity.Role == voter && n.identity.Cluster != r.cluster:
			found.otherClusters = append(found.otherClusters, n.url)
		case state.health >= stale && n.trialProblem != "":
			found.unreachable = append(found.unreachable, failure{n.url, n.trialProblem})
		case state.health == down && hasLasted && r.isAlive(n.identity):
			found.unreachable = append(found.unreachable, failure{n.url, stableText(state.problem) + adviceFor(n)})
		case n.isPreferred && state.health == down && hasLasted && n.identity.Role == invited:
			// Only the gateway can report this, because the cluster does not track a learner after its removal.
			found.warnings = append(found.warnings, "the preferred learner "+n.url+
				" no longer responds; if it is gone, choose another preferred node with `metadctl gateway assign --prefer`, "+
				"or with `metad-gateway prefer` if the preference is set in the configuration file")
		}
	}
	if problem := r.saveProblem.Load(); problem != nil && *problem != "" {
		found.warnings = append(found.warnings, "can't save the cluster's member list, so the gateway may not find all nodes after a restart: "+*problem)
	}
	return findings{firstN(found.unreachable, maxNodes), firstN(found.otherClusters, maxNodes), found.warnings}
}

func adviceFor(n *node) string {
	if n.isSeed || n.isPreferred {
		return ""
	}
	return "; if gateways cannot use that address, set advertise_manage on the node, or fixed_nodes in the gateway's configuration file"
}

// isAlive tells whether the member is running, according to another node of its cluster.
func (r *Relay) isAlive(ident identity) bool {
	return slices.ContainsFunc(r.nodes(), func(n *node) bool {
		if !n.isTrustedAndCurrent() || n.identity.Cluster != ident.Cluster {
			return false
		}
		m, _ := findMember(n.lastStatus.Members, ident.ID)
		return m.Address != ""
	})
}

func (f findings) equals(other findings) bool {
	return slices.Equal(f.unreachable, other.unreachable) && slices.Equal(f.otherClusters, other.otherClusters) &&
		slices.Equal(f.warnings, other.warnings)
}

// Warnings returns the findings as sentences for an operator.
func (r *Relay) Warnings() (warnings []string) {
	found := r.findings()
	if len(found.otherClusters) > 0 {
		warnings = append(warnings, fmt.Sprintf("the nodes belong to several clusters, and the gateway uses the newest one; these voters belong to another cluster: %s",
			strings.Join(found.otherClusters, ", ")))
	}
	for _, one := range found.unreachable {
		warnings = append(warnings, fmt.Sprintf("can't open a new connection to %s: %s", one.url, one.reason))
	}
	return append(warnings, found.warnings...)
}

// tryNewConnections regularly opens a trial connection to the node. An established connection hides some faults until the node
// restarts, such as a new certificate that the gateway does not trust, or a new firewall rule. A fault is reported after two
// failures in a row.
func (r *Relay) tryNewConnections(ctx context.Context, n *node) {
	l := &r.limits
	hasFailed, reloads, skipped := false, 0, rand.N(4)
	// The first wait is random, so that gateways that started together don't all connect at once.
	for wait := l.trialInterval/2 + rand.N(l.trialInterval/2); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = l.trialInterval
		r.mutex.Lock()
		lastStatus := *cmp.Or(n.lastStatus, new(Status))
		r.mutex.Unlock()
		// Handshakes are most of the load that idle gateways cause. So skip three out of four trials if the node has many
		// gateways, which it signals with RestMs. Skip none after a failure, or if the node has reloaded its certificates.
		if skipped++; skipped <= 3 && lastStatus.RestMs > 0 && !hasFailed && lastStatus.Reloads == reloads {
			continue
		}
		reloads, skipped = lastStatus.Reloads, 0
		var err error
		if n.state.Load().health >= stale {
			fresh := newNode(n.url, r.tlsConfig, new(atomic.Int64))
			_, _, err = r.queryStatus(ctx, fresh, statusRequest(nil, nil), l.slowProbeTimeout)
			fresh.closeAll()
		}
		r.mutex.Lock()
		if n.trialProblem = ""; err != nil && hasFailed {
			n.trialProblem = stableText(err.Error())
		}
		r.mutex.Unlock()
		if hasFailed = err != nil; hasFailed {
			wait = 2 * l.probeInterval
		}
	}
}

var changingParts = regexp.MustCompile(`\S+->|: current time .*`)

// stableText removes the parts of an error that differ each time, such as the local port. Each difference would cause a new
// report.
func stableText(problem string) string {
	return changingParts.ReplaceAllString(problem, "")
}
