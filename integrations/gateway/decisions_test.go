package gateway

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"metad/integrations/gateway/assignment"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

// test/tenants runs this test program as its gateways. Each line of input is the history of one Proxmox hypervisor, and each
// line of output has the NICs at the end of that history. The devices are imitated, so the kernel is not involved.

func TestMain(m *testing.M) {
	folder := os.Getenv("METAD_TEST_DECISIONS")
	if folder == "" {
		os.Exit(m.Run())
	}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		var history []moment
		must(input.Decode(&history))
		must(output.Encode(decide(folder, history)))
	}
}

type moment struct {
	Assignment *relay.Assignment
	// Proxmox's configuration files, by the id of the VM.
	Files map[string]string
	// The ports of the VLAN-aware bridge `br`.
	Taps []topology.Link
	// The index of a tap for which the operator runs `metad-gateway move`.
	Move int
}

type decision struct {
	NIC   discovery.NIC
	Place discovery.Place
	Facts relay.Facts
	Index int
}

// The files as they were last written.
var written = map[string]string{}

func decide(folder string, history []moment) []decision {
	none, vms := filepath.Join(folder, "none"), filepath.Join(folder, "pve", "qemu-server")
	must(os.MkdirAll(vms, 0o700))
	follower := assignment.NewFollower(&config.Config{ManagedBridges: config.Patterns{"br"}}, assignment.Files{Assignment: none, Bindings: none})
	follower.IsDryRun = true
	d := discovery.New(nil, discovery.Folders{Libvirt: none, Proxmox: folder, Run: none})
	d.FolderTimeout = time.Minute
	var nics []discovery.NIC
	for _, now := range history {
		for id, text := range now.Files {
			if written[id] != text {
				must(os.WriteFile(filepath.Join(vms, id+".conf"), []byte(text), 0o600))
				written[id] = text
			}
		}
		devices := topology.New(append([]topology.Link{{Index: 1, Name: "br", Kind: "bridge", VLANAware: true, DefaultVLAN: 1}}, now.Taps...))
		if i := slices.IndexFunc(nics, func(nic discovery.NIC) bool { return nic.Index == now.Move }); i >= 0 {
			must(d.CheckMove(devices, time.Unix(1, 0), now.Move, nics[i].NewNetwork))
			follower.Forget(now.Move)
			d.Repin(now.Move, nics[i].NewNetwork)
		}
		follower.Offer(now.Assignment)
		d.Places = follower.Sync(devices, time.Minute)
		nics = d.Find(devices, time.Unix(1, 0))
	}
	decisions, facts := []decision{}, factsOf(nics)
	for _, nic := range nics {
		decisions = append(decisions, decision{nic, d.Places[nic.Index], facts[nic.VMKey], nic.Index})
	}
	return decisions
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
