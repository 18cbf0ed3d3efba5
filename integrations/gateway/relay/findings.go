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

// findings are the faults between this gateway and the cluster, which no node can see.
type findings struct {
	// Living members to which no new connection can be opened.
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
		case state.health == refusing && hasLasted && slices.ContainsFunc(r.nodes(), (*node).isTeller):
			found.warnings = append(found.warnings, n.url+" refuses this gateway, although others accept it, as after a restore: "+n.probed.problem)
		case n.isPreferred && state.health == down && hasLasted && n.who.Cluster == "":
			found.warnings = append(found.warnings, "the preferred node "+n.url+" has never answered: "+steady(state.problem))
		case n.isTeller() && n.who.Role == voter && n.who.Cluster != r.cluster:
			found.otherClusters = append(found.otherClusters, n.url)
		case state.health >= stale && n.trialProblem != "":
			found.unreachable = append(found.unreachable, failure{n.url, n.trialProblem})
		case state.health == down && hasLasted && r.isAlive(n.who):
			found.unreachable = append(found.unreachable, failure{n.url, steady(state.problem) + adviceFor(n)})
		}
	}
	if problem := r.saveProblem.Load(); problem != nil && *problem != "" {
		found.warnings = append(found.warnings, "can't store the cluster's members, so a restart would forget them: "+*problem)
	}
	return findings{first(found.unreachable, maxNodes), first(found.otherClusters, maxNodes), found.warnings}
}

func adviceFor(n *node) string {
	if n.isSeed || n.isPreferred {
		return ""
	}
	return "; if that address is not for gateways, set advertise_manage on the node, or fixed_nodes in the gateway's file"
}

// isAlive tells whether a member answers its peers.
func (r *Relay) isAlive(who identity) bool {
	return slices.ContainsFunc(r.nodes(), func(n *node) bool {
		if !n.isTeller() || n.who.Cluster != who.Cluster {
			return false
		}
		m, _ := findMember(n.said.Members, who.ID)
		return m.Address != ""
	})
}

func (f findings) equals(other findings) bool {
	return slices.Equal(f.unreachable, other.unreachable) && slices.Equal(f.otherClusters, other.otherClusters) &&
		slices.Equal(f.warnings, other.warnings)
}

// Warnings returns the findings for an operator.
func (r *Relay) Warnings() (warnings []string) {
	found := r.findings()
	if len(found.otherClusters) > 0 {
		warnings = append(warnings, fmt.Sprintf("several clusters answer, and the one with the highest version is in use; these voters belong to another: %s",
			strings.Join(found.otherClusters, ", ")))
	}
	for _, one := range found.unreachable {
		warnings = append(warnings, fmt.Sprintf("can't open a new connection to %s: %s", one.url, one.reason))
	}
	return append(warnings, found.warnings...)
}

// tryNewConnections finds what an old connection hides until the node restarts: a certificate that the gateway does not
// trust, or a firewall. It reports the second failure in a row.
func (r *Relay) tryNewConnections(ctx context.Context, n *node) {
	l := &r.limits
	hasFailed, reloads, skipped := false, 0, rand.N(4)
	// Gateways that have started together must not try together.
	for wait := l.trialInterval/2 + rand.N(l.trialInterval/2); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = l.trialInterval
		r.mutex.Lock()
		said := *cmp.Or(n.said, new(Status))
		r.mutex.Unlock()
		// Each second of rest that a node asks for skips one trial, up to three, unless it may have a new certificate.
		if skipped++; skipped <= min(int(said.RestMs/1000), 3) && !hasFailed && said.Reloads == reloads {
			continue
		}
		reloads, skipped = said.Reloads, 0
		var err error
		if n.state.Load().health >= stale {
			fresh := newNode(n.url, r.secure, new(atomic.Int64))
			_, _, err = r.askNode(ctx, fresh, statusRequest(nil, nil), l.slowProbeTimeout)
			fresh.closeAll()
		}
		r.mutex.Lock()
		if n.trialProblem = ""; err != nil && hasFailed {
			n.trialProblem = steady(err.Error())
		}
		r.mutex.Unlock()
		if hasFailed = err != nil; hasFailed {
			wait = 2 * l.probeInterval
		}
	}
}

var changingParts = regexp.MustCompile(`\S+->|: current time .*`)

// steady leaves out the parts of an error that differ each time, such as the own port. They would cause a new report.
func steady(problem string) string {
	return changingParts.ReplaceAllString(problem, "")
}
