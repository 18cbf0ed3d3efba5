package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

func TestSetupChoosesABridge(t *testing.T) {
	for _, c := range []struct{ inFile, onMachine, option, want string }{
		{"", "vmbr0 fwbr113i0", "", "[{n0 vmbr0 0}]"},
		{"", "br0 virbr0", "virbr0", "[{n0 virbr0 0}]"},
		{"br0,", "br0 br1", "br1", "[{n0 br0 0} {n1 br1 0}]"},
		{"br0", "br0", "br0", "[{n0 br0 0}]"},
		{"", "br0 virbr0", "", "pass --bridge (this machine has br0, virbr0)"},
		{"", "", "", "this machine has no Linux bridge"},
		{"", "br0", "eth0", `"eth0" of the network n0 is not a Linux bridge`},
		{"br9", "br0", "", `"br9" of the network n0 is not a Linux bridge`},
		{"br0", "br0 br1", "br1", "edit the file"},
		{"br0,", "br0", "", "br0 is listed twice"},
		{",", "br0 br1", "br0", "n0 and n1 have no bridge"},
	} {
		file := &config.Config{Nodes: []string{"node"}, Key: "key"}
		for i, bridge := range strings.Split(c.inFile, ",") {
			file.Networks = append(file.Networks, config.Network{Name: fmt.Sprint("n", i), Bridge: bridge})
		}
		links := []topology.Link{{Index: 1, Name: "eth0"}}
		for i, name := range strings.Fields(c.onMachine) {
			links = append(links, topology.Link{Index: 2 + i, Name: name, Kind: "bridge"})
		}
		err := chooseBridges(file, topology.New(links), c.option)
		got := fmt.Sprint(file.Networks)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestANewFileKeepsTheMetricsAndNamesWhatItLacks(t *testing.T) {
	lan, red := config.Network{Name: "lan", Bridge: "br0"}, config.Network{Name: "red", Bridge: "br1", VLAN: 20}
	installed := &config.Config{Nodes: []string{"a", "b"}, Networks: []config.Network{lan, red}, MetricsListen: ":9612"}
	next := &config.Config{Nodes: []string{"a", "c"}, FixedNodes: true, Networks: []config.Network{lan}}
	losses := carryOverSettings(next, installed)
	if next.MetricsListen != ":9612" || len(losses) != 2 ||
		!strings.Contains(losses[0], "the node b,") || !strings.Contains(losses[1], "the network red on br1:20,") {
		t.Fatalf("got %q, %q", next.MetricsListen, losses)
	}
	if got := fmt.Sprint(carryOverSettings(&config.Config{}, &config.Config{Nodes: []string{"a"}, Prefer: []string{"p"}, FixedNodes: true})); got !=
		"[the new file is missing the preferred node p, which the installed one has the new file is missing fixed_nodes, which the installed one has]" {
		t.Fatalf("got %q", got)
	}
	managed := &config.Config{ManagedBridges: config.Patterns{"br1"}}
	losses = carryOverSettings(managed, installed, relay.AssignedNetwork{Network: lan}, relay.AssignedNetwork{Network: red})
	if len(losses) != 1 || !strings.Contains(losses[0], "the network lan") {
		t.Fatalf("got %q", losses)
	}
	next.MetricsListen = ":9613"
	if carryOverSettings(next, installed); next.MetricsListen != ":9613" {
		t.Fatalf("got %q", next.MetricsListen)
	}
}

func TestTheNameOfAVMCannotControlTheTerminal(t *testing.T) {
	var out strings.Builder
	Status{Ports: []Port{{VM: "a\x1b[2J\n\tb", State: discovery.Served}}}.Print(&out, time.Now())
	if !strings.Contains(out.String(), `"a\x1b[2J\n\tb"`) {
		t.Fatalf("got %q", out.String())
	}
}
