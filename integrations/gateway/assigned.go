package gateway

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"metad/integrations/gateway/assignment"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
)

// This file connects the cluster's assignment to the main loop, and shows it in `status`.

const maxPrintedNetworks = 20

func assignmentFiles(folders discovery.Folders) assignment.Files {
	return assignment.Files{Assignment: stateFile("assignment.json"), Bindings: filepath.Join(folders.Run, "bindings.json")}
}

// followAssignment must be followed by ports.serve before the next report, which confirms the revision.
func (g *gateway) followAssignment() {
	before := g.follower.Current()
	g.discovery.Places = g.follower.Sync(g.topology, fileTimeout)
	now := g.follower.Current()
	applied := g.follower.Applied(g.topology)
	applied.Refused = append(g.relay.SetAssignedPrefer(now.Prefer), applied.Refused...)
	g.applied = applied.Abridged()
	if now != before && now.Cluster != "" {
		g.Log.Info("applying an assignment of networks from the cluster", "cluster", now.Cluster, "revision", now.Revision, "networks", len(now.Networks), "refused", len(applied.Refused))
	}
}

// deferUnguarded keeps a tap in an assigned network from getting a port before the guard covers it. The guard's own process
// may not have read a new file yet.
func (g *gateway) deferUnguarded(nics []discovery.NIC) {
	isNew := func(nic discovery.NIC) bool {
		return nic.State == discovery.Served && nic.Segment != "" && g.ports.open[nic.Index] == nil
	}
	if !slices.ContainsFunc(nics, isNew) {
		return
	}
	isInstalled, unguarded := g.guard.Guard.State().Installed, g.guard.Unguarded()
	for i, nic := range nics {
		if isNew(nic) && (!isInstalled || slices.Contains(unguarded, nic.Index)) {
			nics[i].MarkUnserved("the guard's nftables rules do not protect this tap yet; if this persists, restart metad-gateway-guard")
		}
	}
}

// AssignmentStatus is the assignment in force. Networks and Prefer include the refused ones.
type AssignmentStatus struct {
	relay.Applied
	ManagedBridges []string                `json:"managedBridges,omitempty"`
	Networks       []relay.AssignedNetwork `json:"networks,omitempty"`
	Prefer         []string                `json:"prefer,omitempty"`
}

func (a AssignmentStatus) print(table io.Writer) {
	if len(a.ManagedBridges) > 0 {
		printRow(table, "managed:", strings.Join(a.ManagedBridges, ", "))
	}
	if a.Cluster != "" {
		printRow(table, "assigned:", fmt.Sprintf("revision %d of the cluster %s", a.Revision, a.Cluster))
	}
	for i, network := range a.Networks {
		if i == maxPrintedNetworks {
			printRow(table, "assigned:", fmt.Sprintf("and %d more; `status -o json` lists all", len(a.Networks)-i))
			break
		}
		printRow(table, "assigned:", network.Name+" on "+network.BridgeSpec())
	}
	for _, url := range a.Prefer {
		printRow(table, "assigned:", "prefer "+url)
	}
	for _, sentence := range a.Refused {
		printRow(table, "refused:", sentence)
	}
	for _, sentence := range a.Waiting {
		printRow(table, "waiting:", sentence)
	}
	if len(a.Waiting) > 0 {
		printRow(table, "waiting:", "the gateway is connected to a different cluster, for example after a restore, and keeps its previous assignment; "+
			"if the cluster's assignment is wrong, correct it with `metadctl gateway assign`; to make the gateway use it as it is, first see what `metadctl gateway assign NAME --accept --dry-run` would change")
	}
}
