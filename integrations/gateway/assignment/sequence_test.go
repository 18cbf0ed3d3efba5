package assignment

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"metad/integrations/gateway/relay"
)

// vlan is the cluster's view of one segment. A withdrawn one keeps its tenant.
type vlan struct {
	tenant     string
	handover   uint64
	isAssigned bool
}

// The gateway gets revisions late, out of order or never, and misses events while it is stopped. The test knows whose VM each tap is.
func TestNoSequencePutsATapIntoAnotherTenantsNetwork(t *testing.T) {
	counts := map[string]int{}
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runSequence(newMachine(t), rand.New(rand.NewPCG(seed, 0)), counts) })
	}
	if counts["served"] < 100 || counts["held"] < 100 {
		t.Errorf("the sequences are too tame: %v", counts)
	}
}

func runSequence(m *machine, random *rand.Rand, counts map[string]int) {
	type vm struct {
		tenant string
		// The gateway's revision when it was plugged.
		plugged uint64
	}
	history, vms := [][3]vlan{{}}, map[int]vm{}
	var applied uint64
	for step := range 150 {
		now, id := history[len(history)-1], random.IntN(3)
		switch random.IntN(10) {
		case 0, 1:
			tenant := []string{"red", "blue"}[random.IntN(2)]
			if now[id].tenant != "" && now[id].tenant != tenant {
				now[id].handover = uint64(len(history))
			}
			now[id].tenant, now[id].isAssigned = tenant, random.IntN(4) > 0
			history = append(history, now)
		case 2, 3:
			vms[m.plug(aware, id+1)] = vm{now[id].tenant, applied}
			continue
		case 4:
			m.taps = slices.Delete(m.taps, 0, min(1, len(m.taps)))
		case 5:
			if m.restart(); random.IntN(5) == 0 {
				// A reboot also reuses the indexes.
				m.taps, m.plugged = nil, 0
				os.Remove(m.files.Bindings)
			}
			continue
		case 6, 7:
			revision := uint64(max(0, len(history)-1-random.IntN(3)))
			var networks []relay.AssignedNetwork
			for i, v := range history[revision] {
				if v.isAssigned {
					networks = append(networks, on(v.tenant, "aware", i+1, v.handover))
				}
			}
			m.offer("a", revision, networks...)
			applied = max(applied, revision)
		}
		places := m.sync()
		if got := m.Applied(m.devices()).Revision; got != applied {
			m.Fatalf("step %d: reports revision %d, want %d", step, got, applied)
		}
		for _, tap := range m.taps {
			got, vm, known, want := places[tap.Index].Network, vms[tap.Index], history[applied][tap.PVID-1], ""
			if known.isAssigned && known.handover <= vm.plugged {
				want = known.tenant
				counts["served"]++
			} else if known.isAssigned {
				counts["held"]++
			}
			// While the gateway is behind, the nodes refuse the segment.
			isLeak := got != "" && vm.tenant != "" && got != vm.tenant && known == now[tap.PVID-1]
			if got != want || isLeak {
				m.Fatalf("step %d: %+v on %+v is in %q, want %q", step, vm, known, got, want)
			}
		}
	}
}
