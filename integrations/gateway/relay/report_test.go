package relay

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestANodeGetsTheReportThatItLacks(t *testing.T) {
	nodes := startNodes(t, "new", "old")
	n, r := nodes[0], newRelay(t, nodes...)
	var has string
	probes := 0
	n.onGuest(func(_ http.ResponseWriter, r *http.Request) { n.update(func() { has = r.Header.Get(reportHeader) }) })
	n.onProbe(func(w http.ResponseWriter, r *http.Request) {
		n.update(func() {
			probes++
			fmt.Fprintf(w, `{"name":"hv1","current":true,"wantsVms":%t}`, r.Header.Get(reportHeader) != has)
		})
	})
	untilReported := func(want string) {
		t.Helper()
		until(t, want, func() bool {
			seen := n.requests()
			return len(seen) > 0 && seen[len(seen)-1].body == want
		})
	}
	untilProbed := func() {
		n.update(func() { probes = 0 })
		until(t, "further probes", func() (is bool) {
			n.update(func() { is = probes > 5 })
			return is
		})
	}
	vms := []VM{{NIC: NIC{web.MAC, "lan", strings.Repeat("x", 200), uuid}, HasSMBIOS: true, Product: "OpenStack Nova"}, {NIC: web}}
	r.SetVMs(vms)
	run(t, r)
	untilReported(`{"vms":[{"name":"` + strings.Repeat("x", maxVMBytes) + `","nic":"52:54:00:00:00:13@lan",` +
		`"smbios":{"assetTag":"","noCloud":false,"product":"OpenStack Nova"},"uuid":"` + uuid + `"},{"name":"web-3","nic":"52:54:00:00:00:13@lan","uuid":""}]}`)
	untilProbed()
	sent := len(n.requests())
	r.SetVMs(vms)
	untilProbed()
	equal(t, len(n.requests()), sent)

	n.update(func() { has = "" })
	untilAsked(t, n, sent+1)
	r.SetVMs(nil)
	untilReported(`{"vms":[]}`)
	equal(t, len(nodes[1].requests()), 0)
}

func TestAReportOutlastsItsProbe(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	n.onGuest(hang)
	n.onProbe(plain(200, `{"name":"hv1","current":true,"wantsVms":true}`))
	r.SetVMs(nil)
	for range 20 {
		r.awaitProbe(t.Context(), r.nodes[0])
	}
	n.untilOpen(t, 1)
	equal(t, len(n.requests()), 1)
}
