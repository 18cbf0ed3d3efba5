package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"metad/integrations/gateway/config"
)

// This file fetches the gateway's assignment from the nodes. The package `assignment` decides whether it applies.

const (
	maxSegments = 8192
	// A node would refuse a report with a higher revision.
	maxRevision = 1<<53 - 1
)

// Assignment has the networks and the preferred nodes that an admin has given this gateway in the cluster. It is never modified.
type Assignment struct {
	Cluster string `json:"cluster"`
	// The revisions of two clusters can't be compared.
	Revision uint64            `json:"revision"`
	Networks []AssignedNetwork `json:"networks"`
	Prefer   []string          `json:"prefer"`
	// The id of another cluster, if an admin has confirmed that this assignment replaces that cluster's assignment.
	Replaces string `json:"replaces,omitempty"`
}

// AssignedNetwork assigns a segment (a bridge, or one VLAN of a bridge) to a network.
type AssignedNetwork struct {
	config.Network
	// The revision at which the segment passed from another network to this one, or 0.
	Handover uint64 `json:"handover,omitempty"`
}

// Segment returns BRIDGE[:VLAN][@HANDOVER]. A node uses this text to check that the entry is still valid.
func (n AssignedNetwork) Segment() string {
	if n.Handover == 0 {
		return n.BridgeSpec()
	}
	return fmt.Sprint(n.BridgeSpec(), "@", n.Handover)
}

// Applied identifies the assignment that is stored on disk and in effect on the ports.
type Applied struct {
	Cluster  string `json:"cluster"`
	Revision uint64 `json:"revision"`
	// The differences in another cluster's assignment, which the gateway does not apply until an admin accepts them.
	Waiting []string `json:"waiting,omitempty"`
	// The entries that the gateway does not apply because they conflict with its configuration file.
	Refused []string `json:"refused,omitempty"`
	// The networks of this assignment that the waiting assignment does not have on the same segment.
	Lost []config.Network `json:"lost,omitempty"`
}

// Abridged returns a copy that is truncated to the size limits of a report.
func (a Applied) Abridged() Applied {
	abridge := func(all []string) []string {
		kept := mapSlice(firstN(all, maxWarnings), truncateReason)
		if len(all) > maxWarnings {
			kept[maxWarnings-1] = fmt.Sprintf("and %d more", len(all)-maxWarnings+1)
		}
		return kept
	}
	return Applied{truncateName(a.Cluster), a.Revision, abridge(a.Waiting), abridge(a.Refused), a.Lost}
}

// Offers delivers each newer assignment of the cluster in use. A slow receiver gets only the latest.
func (r *Relay) Offers() <-chan *Assignment {
	return r.offers
}

// AskAssignment fetches the assignment once, for commands that call Check instead of Run. It returns nil if no node provides
// one.
func (r *Relay) AskAssignment(ctx context.Context) *Assignment {
	r.mutex.Lock()
	for _, n := range r.nodes() {
		r.fetchAssignment(ctx, n)
	}
	r.mutex.Unlock()
	r.fetches.Wait()
	return r.offered
}

// wants tells whether the node is allowed to provide this assignment, and whether the assignment is new to the gateway. The
// caller must hold Relay.mutex.
func (r *Relay) wants(n *node, a *Assignment) bool {
	mayGive := n.isTrustedAndCurrent() && n.state.Load().health != unused && a.Cluster == n.identity.Cluster
	return mayGive && (r.offered == nil || a.Cluster != r.offered.Cluster || a.Revision > r.offered.Revision)
}

// fetchAssignment fetches, in the background, the assignment that the node's status announces. After a failure, the next
// heartbeat triggers a retry. The caller must hold Relay.mutex.
func (r *Relay) fetchAssignment(ctx context.Context, n *node) {
	if n.lastStatus == nil || n.isFetching {
		return
	}
	a := &Assignment{Cluster: n.identity.Cluster, Revision: n.lastStatus.Assignment}
	if n.isFetching = r.wants(n, a); !n.isFetching {
		return
	}
	r.fetches.Go(func() {
		r.awaitStart()
		var err error
		// Revision 0 is empty, so it needs no query.
		if a.Revision > 0 {
			a, err = r.queryAssignment(ctx, n)
		}
		r.mutex.Lock()
		defer r.mutex.Unlock()
		if err != nil && !n.hasFailedFetch {
			r.log.Warn("can't fetch the gateway's assignment from a node; will retry", "node", n.url, "error", err)
		}
		if n.isFetching, n.hasFailedFetch = false, err != nil; err == nil && r.wants(n, a) {
			select {
			case <-r.offers:
			default:
			}
			r.offered = a
			r.offers <- a
		}
	})
}

func (r *Relay) queryAssignment(ctx context.Context, n *node) (*Assignment, error) {
	ctx, cancel := context.WithTimeout(ctx, r.limits.responseTimeout)
	defer cancel()
	query := newRequest(http.MethodGet, "/")
	query.header.Set(queryHeader, "assignment")
	resp, err := n.exchange(ctx, query, &r.limits, nil)
	if err != nil {
		return nil, err
	}
	defer resp.close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("responded with status %d: %s", resp.StatusCode, resp.message())
	}
	rest, err := io.ReadAll(io.LimitReader(resp.Body, maxListBytes))
	if err != nil {
		return nil, err
	}
	var a Assignment
	if json.Unmarshal(append(resp.body, rest...), &a) != nil || len(a.Networks) > maxSegments || len(a.Prefer) > maxNodes || a.Revision > maxRevision {
		return nil, errors.New("the assignment is malformed or exceeds a size limit")
	}
	return &a, nil
}

// SetAssignedPrefer treats the URLs like `prefer` in the configuration file. It returns a message for each URL that it rejects.
func (r *Relay) SetAssignedPrefer(texts []string) (refused []string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	var urls []string
	for _, text := range texts {
		switch url, ok := nodeURL(text); {
		case !ok:
			refused = append(refused, fmt.Sprintf("the preferred node %q is ignored, because it is not the URL of a manage port with TLS", text))
		case slices.Contains(r.filePrefer, url):
		case r.hasFixedNodes:
			refused = append(refused, "the preferred node "+url+" is ignored, because the gateway's configuration file sets fixed_nodes")
		case len(r.filePrefer) > 0:
			refused = append(refused, "the preferred node "+url+" is ignored, because the gateway's configuration file prefers other nodes; run `metad-gateway prefer none` to clear that list")
		default:
			urls = append(urls, url)
		}
	}
	if !slices.Equal(urls, r.assignedPrefer) {
		r.assignedPrefer = urls
		r.configure()
		r.updateStates(true)
	}
	return refused
}
