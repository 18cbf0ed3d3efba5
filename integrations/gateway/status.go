package gateway

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"text/tabwriter"
	"time"
	"unicode"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/datapath"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

// This file has the output of `metad-gateway status`, and the metrics of the ports and the guard.

// Limits for looking up the hosts of all ports at the nodes.
const (
	parallelLookups = 8
	lookupsTimeout  = 5 * time.Second
)

// Status is the output of `status -o json`.
type Status struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Key is the fingerprint, as in `metadctl gateway list`.
	Key        string              `json:"key"`
	Networks   []config.Network    `json:"networks"`
	Nodes      []relay.NodeState   `json:"nodes"`
	Guard      datapath.GuardState `json:"guard"`
	Ports      []Port              `json:"ports"`
	Warnings   []string            `json:"warnings"`
	Assignment AssignmentStatus    `json:"assignment"`
	// MoveError is set only in the response to a refused `move`.
	MoveError string `json:"moveError,omitempty"`
}

// Port is a NIC with its host in the cluster, and the last response that it got.
type Port struct {
	discovery.NIC
	// Host is empty if no host has the NIC. If no node responds, it is the host of the last response.
	Host       string  `json:"host,omitempty"`
	LastAnswer *Answer `json:"lastAnswer,omitempty"`
}

// Answer is the last response to a guest.
type Answer struct {
	Time   time.Time `json:"time"`
	Status int       `json:"status"`
	// Why the gateway responded by itself. Empty if the response came from a node.
	Problem string `json:"problem,omitempty"`
}

func (g *gateway) status() Status {
	status := Status{Name: g.config.Name, Version: g.Version, Key: g.relay.Fingerprint, Networks: append([]config.Network{}, g.config.Networks...),
		Nodes: g.relay.Nodes(), Guard: g.guard.State(), Ports: []Port{}, Warnings: append(g.warnings(g.config.Networks), g.relay.Warnings()...)}
	assigned := g.follower.Current()
	status.Assignment = AssignmentStatus{g.applied, g.config.ManagedBridges, assigned.Networks, assigned.Prefer}
	for _, nic := range g.ports.nics {
		port := Port{NIC: nic}
		if open := g.ports.open[nic.Index]; open != nil {
			if last := open.Last(); !last.Time.IsZero() {
				port.Host, port.LastAnswer = last.Host, &Answer{last.Time.UTC(), last.Status, last.Problem}
				port.Reason = last.Reason
			}
		}
		status.Ports = append(status.Ports, port)
	}
	return status
}

// addHosts queries the nodes for the host of each served port. It returns one of the errors.
func addHosts(ctx context.Context, nodes *relay.Relay, ports []Port) error {
	ctx, cancel := context.WithTimeout(ctx, lookupsTimeout)
	defer cancel()
	failures := make([]error, len(ports))
	var group sync.WaitGroup
	for first := range parallelLookups {
		group.Go(func() {
			for i := first; i < len(ports); i += parallelLookups {
				if nic := relayNIC(ports[i].NIC); ports[i].State == discovery.Served {
					var answer relay.Status
					if answer, failures[i] = nodes.Ask(ctx, &nic); failures[i] == nil {
						ports[i].Host = answer.Host
					}
					// The nodes refuse an assigned segment that has changed since. That is a valid result: the NIC gets no metadata.
					if nic.Segment != "" && relay.IsDenied(failures[i]) {
						ports[i].Host, failures[i] = "", nil
					}
					// The reason of the last response is out of date once the NIC has a host.
					if ports[i].Host != "" {
						ports[i].Reason = ""
					}
				}
			}
		})
	}
	group.Wait()
	return cmp.Or(failures...)
}

// warnings returns the problems of this machine, for `status` and for the report to the nodes.
func (g *gateway) warnings(networks []config.Network) []string {
	found := warnings(g.topology, networks)
	for _, err := range []error{g.discovery.HangError(), g.discovery.LoadError(), g.follower.Err()} {
		if err != nil {
			found = append(found, err.Error())
		}
	}
	return found
}

// warnings lists the likely mistakes in the setup of the bridges.
func warnings(t *topology.Topology, networks []config.Network) []string {
	found := []string{}
	for _, network := range networks {
		bridge, exists := t.ByName(network.Bridge)
		switch {
		case network.Bridge == "":
			found = append(found, fmt.Sprintf("the network %s has no bridge, so it serves only taps added with `metad-gateway attach`", network.Name))
		case !exists:
			found = append(found, fmt.Sprintf("the bridge %s of the network %s does not exist", network.Bridge, network.Name))
		case bridge.Kind != "bridge":
			found = append(found, fmt.Sprintf("the device %s of the network %s is not a Linux bridge", network.Bridge, network.Name))
		case hasRecipe(t, network):
			found = append(found, fmt.Sprintf("the HAProxy recipe (metad-guests@%s, the older way to serve VMs) is active, and the gateway blocks its DHCP server: "+
				"move the guests to another DHCP server and remove the recipe before their leases expire", network.Bridge))
		}
	}
	return found
}

// hasRecipe tells whether the HAProxy recipe of examples/hypervisor is active in the network. It looks for the recipe's bridge
// port.
func hasRecipe(t *topology.Topology, network config.Network) bool {
	port, _ := t.ByName("md-" + network.Bridge)
	return t.SegmentOf(port).Is(network.Bridge, network.VLAN)
}

// Print writes the status for a terminal.
func (s Status) Print(w io.Writer, now time.Time) {
	guard := "MISSING; see `journalctl -u metad-gateway`"
	if s.Guard.Installed && s.Guard.WithstandsFlush {
		guard = "in place; withstands `nft flush ruleset`"
	} else if s.Guard.Installed {
		guard = "in place; restored automatically after `nft flush ruleset`"
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	printRow(table, "gateway:", fmt.Sprintf("%s, key %.12s, version %s", s.Name, s.Key, s.Version))
	for _, network := range s.Networks {
		printRow(table, "network:", network.Name+" on "+cmp.Or(network.BridgeSpec(), "no bridge"))
	}
	s.Assignment.print(table)
	for _, node := range s.Nodes {
		printRow(table, "node:", describeNode(node))
	}
	printRow(table, "guard:", guard)
	for _, warning := range s.Warnings {
		printRow(table, "warning:", warning)
	}
	table.Flush()
	fmt.Fprintln(w)
	printPorts(w, s.Ports, "LAST ANSWER", func(port Port) string {
		last := port.LastAnswer
		if last == nil {
			return "none yet" + driveHints[port.Drive]
		}
		text := fmt.Sprintf("%d, %s ago", last.Status, max(now.Sub(last.Time), 0).Round(time.Second))
		return strings.TrimSuffix(text+": "+cmp.Or(last.Problem, port.Reason), ": ")
	})
}

// driveHints say why a VM with a cloud-init drive has sent no request.
var driveHints = map[discovery.Drive]string{
	discovery.PlainDrive:   ": the VM boots from its cloud-init drive, and will never request boot files; add the vendor-data snippet from docs/operations/drives.md",
	discovery.UnknownDrive: ": if the VM boots from a cloud-init drive, it needs the vendor-data snippet from docs/operations/drives.md",
}

func describeNode(node relay.NodeState) string {
	return strings.TrimSuffix(node.URL+" is "+node.State+": "+node.Problem, ": ")
}

// printPorts prints a table of ports. The last column has `describe(port)` for a served port, and the reason for any other.
func printPorts(w io.Writer, ports []Port, heading string, describe func(Port) string) {
	if len(ports) == 0 {
		fmt.Fprintln(w, "No VM is running.")
		return
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	printRow(table, "TAP", "VM", "NIC", "HOST", heading)
	for _, port := range ports {
		name, last := port.MAC, string(port.State)+": "+port.Reason
		if port.MAC != "" && port.Network != "" {
			name = port.Name()
		}
		if port.State == discovery.Served {
			last = describe(port)
		}
		printRow(table, port.Tap, port.VM, name, port.Host, last)
	}
	table.Flush()
}

// printRow quotes a cell with control characters: users of the hypervisor choose the names of VMs.
func printRow(w io.Writer, cells ...string) {
	for i, cell := range cells {
		if strings.ContainsFunc(cell, func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }) {
			cell = strconv.Quote(cell)
		}
		cells[i] = cmp.Or(cell, "-")
	}
	fmt.Fprintln(w, strings.Join(cells, "\t"))
}

func (g *gateway) handleMetrics(w http.ResponseWriter, r *http.Request) {
	var (
		guard   datapath.GuardState
		dropped uint64
		counts  = map[discovery.State]int{}
	)
	isRunning := g.call(r.Context(), func() {
		guard = g.guard.State()
		var err error
		dropped, err = g.ports.wires.DroppedFrames()
		g.syncErrors.log(g.Log, err)
		for _, nic := range g.ports.nics {
			counts[nic.State]++
		}
	})
	if !isRunning {
		http.Error(w, "the gateway is stopping", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	describe := func(name, kind, help string) string {
		fmt.Fprintf(w, "# HELP metad_gateway_%s %s\n# TYPE metad_gateway_%[1]s %[3]s\n", name, help, kind)
		return "metad_gateway_" + name
	}
	fmt.Fprintf(w, "%s{version=%q} 1\n", describe("build_info", "gauge", "Version of the gateway."), g.Version)
	name := describe("ports", "gauge", "NICs of running VMs, by state: served, unserved (the NIC should get metadata, but does not) or ignored.")
	for _, state := range []discovery.State{discovery.Served, discovery.Unserved, discovery.Ignored} {
		fmt.Fprintf(w, "%s{state=%q} %d\n", name, state, counts[state])
	}
	installed := 0
	if guard.Installed {
		installed = 1
	}
	fmt.Fprintln(w, describe("guard_installed", "gauge", "1 if the nftables rules that block metadata traffic on the bridges are installed."), installed)
	name = describe("dropped_frames_total", "counter", "Frames to or from a metadata address that were dropped by the bridge rules (guard) or by the limits of one NIC (port).")
	fmt.Fprintf(w, "%s{by=\"guard\"} %d\n%[1]s{by=\"port\"} %[3]d\n", name, guard.DroppedFrames, dropped)
	g.relay.WriteMetrics(w)
}
