package assignment

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

// The indexes of the bridges.
const aware, plain, forTag, foreign = 1, 2, 3, 4

var bridges = []topology.Link{
	{Index: aware, Name: "aware", Kind: "bridge", VLANAware: true, DefaultVLAN: 1}, {Index: plain, Name: "tn", Kind: "bridge"},
	{Index: forTag, Name: "tnv20", Kind: "bridge"}, {Index: foreign, Name: "br0", Kind: "bridge"},
}

type machine struct {
	*testing.T
	*Follower
	taps    []topology.Link
	plugged int
}

func newMachine(t *testing.T, own ...config.Network) *machine {
	file, folder := &config.Config{Name: "hv1", Networks: own, ManagedBridges: config.Patterns{"aware", "tn*"}}, t.TempDir()
	return &machine{T: t, Follower: NewFollower(file, Files{filepath.Join(folder, "assignment"), filepath.Join(folder, "bindings")})}
}

func (m *machine) restart() { m.Follower = NewFollower(m.file, m.files) }

func (m *machine) plug(bridge, vlan int) (index int) {
	m.plugged++
	m.taps = append(m.taps, topology.Link{Index: 10 + m.plugged, Kind: "tuntap", Master: bridge, PVID: vlan})
	return 10 + m.plugged
}

func (m *machine) devices() *topology.Topology { return topology.New(slices.Concat(bridges, m.taps)) }

func (m *machine) sync() map[int]discovery.Place { return m.Sync(m.devices(), time.Minute) }

func (m *machine) offer(cluster string, revision uint64, networks ...relay.AssignedNetwork) {
	m.Offer(&relay.Assignment{Cluster: cluster, Revision: revision, Networks: networks})
}

// expect takes a word for each tap: its network, "-" for none, or "!" for a problem. The report follows.
func (m *machine) expect(want string) {
	m.Helper()
	got, places := "", m.sync()
	for _, tap := range m.taps {
		switch place := places[tap.Index]; {
		case place.Network != "":
			got += place.Network + " "
		case place.Problem != "":
			got += "! "
		default:
			got += "- "
		}
	}
	if got += fmt.Sprint(m.Applied(m.devices())); !strings.HasPrefix(got, want) {
		m.Fatalf("got %q, want %q", got, want)
	}
}

func on(network, bridge string, vlan int, handover uint64) relay.AssignedNetwork {
	return relay.AssignedNetwork{Name: network, Bridge: bridge, VLAN: vlan, Handover: handover}
}

func TestTheFileWinsInEachSpelling(t *testing.T) {
	m := newMachine(t, config.Network{Name: "lan", Bridge: "aware"}, config.Network{Name: "dmz", Bridge: "tn", VLAN: 20})
	for _, bridge := range []int{aware, forTag, foreign, plain} {
		m.plug(bridge, 1)
	}
	m.offer("a", 1, on("red", "aware", 1, 0), on("red", "tnv20", 0, 0), on("red", "br0", 0, 0), on("red", "tn", 0, 0),
		on("red", "tn-later", 0, 0), on("lan", "aware", 0, 0), on("a@b", "tn", 0, 0))
	m.expect(`- - - red {a 1 [] [red on br0 is ignored, because managed_bridges in the gateway's configuration file does not match this bridge "a@b" is not a valid network name ` +
		`red on aware:1 is ignored, because the gateway's configuration file already has the network lan on this bridge or VLAN red on tnv20 is ignored, because the gateway's configuration file already has the network dmz on this bridge or VLAN] []}`)
}

func TestANetworkMovesFromTheFileToTheAssignment(t *testing.T) {
	for network, want := range map[string]string{"lan": "lan", "red": "!"} {
		m := newMachine(t, config.Network{Name: "lan", Bridge: "tn"})
		m.plug(plain, 0)
		m.offer("a", 1, on("mistake", "tn", 0, 0))
		m.sync()
		m.offer("a", 3, on(network, "tn", 0, 3))
		m.sync()
		// The next pass stores the bindings.
		m.sync()
		m.file.Networks = nil
		m.restart()
		m.expect(want)
	}
}

func TestTwoNetworksOnOneSegmentServeNobody(t *testing.T) {
	m := newMachine(t)
	m.plug(aware, 1)
	m.plug(forTag, 0)
	red := []relay.AssignedNetwork{on("red", "aware", 0, 0), on("red", "tn", 20, 0)}
	m.offer("a", 1, append(red, on("blue", "aware", 1, 0), on("blue", "tnv20", 0, 0))...)
	m.expect("! !")
	m.offer("a", 2, red...)
	m.expect("red red")
}

func TestAHeldTapMustBeANewDeviceOrChangeItsSegment(t *testing.T) {
	m := newMachine(t)
	m.plug(aware, 20)
	m.offer("a", 1, on("red", "aware", 20, 0))
	m.expect("red")
	// The nodes have forgotten the former tenant, so there is no handover.
	m.offer("a", 2, on("blue", "aware", 20, 0), on("red", "aware", 30, 0))
	m.expect("!")
	m.taps[0].Master = 0
	m.expect("-")
	m.taps[0].Master, m.taps[0].PVID = aware, 30
	m.expect("red")
	m.taps[0].PVID = 20
	m.plug(aware, 20)
	m.expect("! blue")
}

func TestAnotherClusterWaitsUntilItIsEqualOrAccepted(t *testing.T) {
	m := newMachine(t)
	m.offer("a", 9, on("blue", "tn", 0, 9))
	m.sync()
	m.plug(plain, 0)
	m.offer("b", 3, on("red", "tn", 0, 0))
	m.expect("blue {a 9 [the cluster lacks blue on tn the cluster adds red on tn] [] [{blue tn 0}]}")
	m.offer("b", 20, on("blue", "tn", 0, 20))
	m.expect("blue {b 20 [] [] []}")
	m.Offer(&relay.Assignment{Cluster: "c", Revision: 4, Networks: m.Current().Networks, Prefer: []string{"p"}, Replaces: "a"})
	m.expect("blue {b 20 [the cluster adds the preferred node p] [] []}")
	m.Offer(&relay.Assignment{Cluster: "c", Revision: 5, Networks: []relay.AssignedNetwork{on("red", "tn", 0, 0)}, Replaces: "b"})
	m.expect("! {c 5 [] [] []}")
}

func TestARevisionAppliesOnlyOnceBothFilesAreStored(t *testing.T) {
	for i := range 2 {
		m := newMachine(t)
		obstacle := []string{m.files.Assignment, m.files.Bindings}[i] + ".new"
		os.MkdirAll(filepath.Join(obstacle, "full"), 0o700)
		m.plug(plain, 0)
		m.offer("a", 1, on("red", "tn", 0, 0))
		if m.expect("- { 0"); m.Err() == nil {
			t.Error("no warning")
		}
		os.RemoveAll(obstacle)
		if m.expect("red {a 1"); m.Err() != nil {
			t.Error(m.Err())
		}
	}
}

func TestOnlyItsOwnIntactFilesCount(t *testing.T) {
	m := newMachine(t)
	m.plug(plain, 0)
	m.offer("a", 1, on("red", "tn", 0, 0))
	m.sync()
	m.IsDryRun = true
	m.offer("a", 2)
	m.expect("- {a 2")
	os.WriteFile(m.files.Bindings, []byte("{"), 0o600)
	m.restart()
	if m.expect("- { 0"); !strings.Contains(fmt.Sprint(m.Err()), "is damaged") {
		t.Error(m.Err())
	}
	os.Remove(m.files.Bindings)
	m.expect("red {a 1")
	m.file.Name = "hv2"
	m.restart()
	m.expect("- { 0")
}
