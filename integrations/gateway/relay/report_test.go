package relay

import (
	"crypto/sha256"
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
			fmt.Fprintf(w, `{"name":"hv1","barrierMs":0,"current":true,"wantsVms":%t}`, r.Header.Get(reportHeader) != has)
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
	vms := []VM{{NIC: NIC{web.MAC, "lan", strings.Repeat("x", 200), uuid, ""}, HasSMBIOS: true, Product: "OpenStack Nova"}, {NIC: web, Home: "red", OtherMACs: "a,b"}}
	condition := Condition{Release: "0.7.0", HasGuard: true, Warnings: []string{strings.Repeat("w", 600)}, VMs: vms,
		Unserved: []Unserved{{NIC{MAC: web.MAC}, "tap1", "ignored", "on no bridge", "red", "", 7}}}
	start := fmt.Sprintf(`{"assignment":{"cluster":"","revision":0},"authorities":["%x"],`, sha256.Sum256(n.TLS.Certificates[0].Certificate[0]))
	r.SetCondition(condition)
	run(t, r)
	untilReported(start + `"guard":true,"otherClusters":[],"release":"0.7.0","run":"` + r.runID + `","unreachable":[],` +
		`"unserved":[{"mac":"52:54:00:00:00:13","name":"","network":"","pinnedNetwork":"red","reason":"on no bridge","since":7,"state":"ignored","tap":"tap1"}],` +
		`"vms":[{"name":"` + strings.Repeat("x", maxNameBytes) + `","nic":"52:54:00:00:00:13@lan",` +
		`"smbios":{"assetTag":"","noCloud":false,"product":"OpenStack Nova"},"uuid":"` + uuid + `"},{"home":"red","name":"web-3","nic":"52:54:00:00:00:13@lan","otherMacs":["a","b"],"uuid":""}],` +
		`"warnings":["` + strings.Repeat("w", maxReasonBytes) + `"]}`)
	untilProbed()
	sent := len(n.requests())
	r.SetCondition(condition)
	untilProbed()
	equal(t, len(n.requests()), sent)

	n.update(func() { has = "" })
	untilAsked(t, n, sent+1)
	r.SetCondition(Condition{})
	untilReported(start + `"guard":false,"otherClusters":[],"release":"","run":"` + r.runID + `","unreachable":[],"unserved":[],"vms":[],"warnings":[]}`)
	equal(t, len(nodes[1].requests()), 0)
}

func TestAReportOutlastsItsProbe(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	n.onGuest(hang)
	n.onProbe(plain(200, `{"name":"hv1","barrierMs":0,"current":true,"wantsVms":true}`))
	r.SetCondition(Condition{})
	for range 20 {
		r.awaitProbe(t.Context(), r.configured[0])
	}
	n.untilOpen(t, 1)
	equal(t, len(n.requests()), 1)
}
