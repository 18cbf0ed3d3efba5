package relay

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// metrics holds the relay's Prometheus counters. None has a label for a port, so the number of series does not grow with the VMs.
type metrics struct {
	connections, failovers, handshakes, belowMark atomic.Int64

	mutex     sync.Mutex
	responses map[int]int64
	refusals  map[string]int64
}

func newMetrics() *metrics {
	m := &metrics{responses: map[int]int64{}, refusals: map[string]int64{}}
	// Start each series at zero. Otherwise a Prometheus alert would miss its first increase.
	for _, r := range []refusal{tooManyConnections, tooManyRequests, badMethod, badTarget, largeHead, largeBody, noNode} {
		m.refusals[r.reason] = 0
	}
	return m
}

// countResponse counts a response to a guest. `reason` is empty unless the gateway itself refused the request.
func (m *metrics) countResponse(status int, reason string) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.responses[status]++
	if reason != "" {
		m.refusals[reason]++
	}
}

// WriteMetrics writes Prometheus's text format. With client_golang, a collector for the changing list of nodes would be no
// shorter, and would link protobuf and several more modules into a program that runs as root on every hypervisor.
func (r *Relay) WriteMetrics(w io.Writer) {
	m := r.metrics
	m.mutex.Lock()
	responses, refusals := maps.Clone(m.responses), maps.Clone(m.refusals)
	m.mutex.Unlock()
	begin := func(name, kind, help string) string {
		name = "metad_gateway_" + name
		fmt.Fprintf(w, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
		return name
	}

	name := begin("responses_total", "counter", "Responses to guests, by HTTP status.")
	for _, status := range slices.Sorted(maps.Keys(responses)) {
		fmt.Fprintf(w, "%s{code=\"%d\"} %d\n", name, status, responses[status])
	}
	name = begin("refusals_total", "counter", "Requests and connections that the gateway itself refused.")
	for _, reason := range slices.Sorted(maps.Keys(refusals)) {
		fmt.Fprintf(w, "%s{reason=%q} %d\n", name, reason, refusals[reason])
	}
	name = begin("failovers_total", "counter", "Times that a request was retried on another node.")
	fmt.Fprintf(w, "%s %d\n", name, m.failovers.Load())
	name = begin("older_responses_total", "counter", "Responses with an older version than the same NIC had already received, because no node had newer data.")
	fmt.Fprintf(w, "%s %d\n", name, m.belowMark.Load())
	name = begin("handshakes_total", "counter", "TLS connections that the gateway opened to nodes, for guests' requests and for health checks.")
	fmt.Fprintf(w, "%s %d\n", name, m.handshakes.Load())
	name = begin("guest_connections", "gauge", "Open connections of guests.")
	fmt.Fprintf(w, "%s %d\n", name, m.connections.Load())
	name = begin("node_slow", "gauge", "1 if the gateway avoids this node, although the node is up to date, because it is much slower than the other nodes.")
	for _, n := range r.nodes() {
		value := 0
		if n.state.Load().isSlow {
			value = 1
		}
		fmt.Fprintf(w, "%s{node=%q} %d\n", name, n.url, value)
	}
	name = begin("node_delay_seconds", "gauge", "Time that a node reports it needs to confirm that its data is current (a read barrier), plus the gateway's round-trip time to the node.")
	for _, n := range r.nodes() {
		if delay := n.state.Load().delay; delay > 0 {
			fmt.Fprintf(w, "%s{node=%q} %g\n", name, n.url, delay.Seconds())
		}
	}
	name = begin("node_state", "gauge", "1 for the node's state according to the latest health check, and 0 for the other states.")
	for _, n := range r.Nodes() {
		for _, state := range healthNames {
			value := 0
			if state == n.State {
				value = 1
			}
			fmt.Fprintf(w, "%s{node=%q,state=%q} %d\n", name, n.URL, state, value)
		}
	}
}
