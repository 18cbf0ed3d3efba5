package discovery

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/topology"
)

const heldInLAN = "web unserved: the tap was plugged into the network lan, but its bridge or VLAN now belongs to blue"

func withPinnedTap(t *testing.T) *machine {
	m := newMachine(t)
	m.domain("web", os.Getpid(), bridged(mac, "vnet0"))
	m.expect(taps(tap(10, "vnet0", lan)), "web "+mac+"@lan")
	return m
}

func TestATapKeepsItsNetworkOnAnyBridge(t *testing.T) {
	m := withPinnedTap(t)
	m.expect(taps(tap(10, "vnet0", foreign)), "web ignored")
	m.restart()
	m.expect(taps(tap(10, "vnet0", blue)), heldInLAN)
	m.expect(taps(tap(10, "vnet0", lan)), "web "+mac+"@lan")
	m.expect(taps(tap(11, "vnet0", blue)), "web "+mac+"@blue")
}

func TestANewFileMovesATapOnlyAfterRepin(t *testing.T) {
	m, vnet0 := withPinnedTap(t), taps(tap(10, "vnet0", lan))
	m.discovery = New([]config.Network{{Name: "blue", Bridge: "br0"}}, m.folders)
	m.expect(vnet0, heldInLAN)
	m.discovery.Repin(10, "blue")
	m.expect(vnet0, "web "+mac+"@blue")
	m.restart()
	m.expect(vnet0, "web unserved: the tap was plugged into the network blue")
}

func TestATapThatWasHeldBeforeAnUpgradeIsPinnedToItsFirstNetwork(t *testing.T) {
	m := newMachine(t)
	m.domain("web", os.Getpid(), bridged(mac, "vnet0"))
	m.discovery.Places = map[int]Place{10: {Problem: "handover", FirstNetwork: "lan", NewNetwork: "red"}}
	m.expect(taps(tap(10, "vnet0", foreign)), "web unserved: handover; first confirm")
	m.discovery.Places = nil
	m.expect(taps(tap(10, "vnet0", blue)), heldInLAN)
}

func TestANewAttachmentReplacesThePin(t *testing.T) {
	m, attachment := newMachine(t), Attachment{Tap: "fc0", MAC: mac, VM: "web"}
	m.attach(10, attachment)
	m.expect(taps(tap(10, "fc0", lan)), "web "+mac+"@lan")
	m.expect(taps(tap(10, "fc0", blue)), heldInLAN)
	m.attach(10, attachment)
	m.expect(taps(tap(10, "fc0", blue)), "web "+mac+"@blue")
}

func TestACorruptFileOfPinsHoldsTheExistingTaps(t *testing.T) {
	const lost = " unserved: pins.json was corrupt"
	for _, text := range []string{"", "{", `{"10":{"network":1}}`} {
		m, attachment := withPinnedTap(t), Attachment{Tap: "fc0", MAC: "52:54:00:00:00:14", VM: "fc"}
		m.attach(11, attachment)
		m.write(filepath.Join(m.folders.Run, pinsFile), text)
		both := taps(tap(10, "vnet0", blue), tap(11, "fc0", blue))
		for range 2 {
			m.restart()
			m.expect(both, "web"+lost, "fc"+lost)
		}
		m.discovery.Repin(10, "blue")
		m.expect(both, "web "+mac+"@blue", "fc"+lost)
		m.attach(11, attachment)
		m.expect(taps(tap(11, "fc0", blue), tap(12, "vnet0", lan)), "fc 52:54:00:00:00:14@blue", "web "+mac+"@lan")
	}
}

func TestATapWithoutANetworkKeepsItsLostPin(t *testing.T) {
	m := newMachine(t)
	m.domain("web", os.Getpid(), bridged(mac, "vnet0"), bridged(mac, "vnet1"))
	m.write(filepath.Join(m.folders.Run, pinsFile), "{")
	before := taps(tap(10, "vnet0", lan), tap(11, "vnet1", foreign))
	m.expect(before, "web unserved: pins.json", "web ignored")
	m.discovery.Repin(10, "lan")
	m.expect(before, "web "+mac+"@lan", "web ignored")
	m.expect(taps(before[0], tap(11, "vnet1", blue)), "web "+mac+"@lan", "web unserved: pins.json")
}

func TestNoTapIsServedUntilThePinsCanBeRead(t *testing.T) {
	m := withPinnedTap(t)
	file := filepath.Join(m.folders.Run, pinsFile)
	if err := cmp.Or(os.Rename(file, file+".kept"), os.Symlink(file, file)); err != nil {
		t.Fatal(err)
	}
	m.restart()
	vnet0 := tap(10, "vnet0", blue)
	devices := topology.New(taps(topology.Link{Index: blue, Name: "br1", Kind: "bridge"}, vnet0))
	if nics := m.discovery.Find(devices, m.now); nics[0].State != Unserved || !strings.Contains(nics[0].Reason, file) {
		t.Errorf("got %+v", nics)
	}
	if err := m.discovery.Save(devices); !strings.Contains(fmt.Sprint(err), file) {
		t.Errorf("got %v", err)
	}
	if err := os.Rename(file+".kept", file); err != nil {
		t.Fatal(err)
	}
	m.expect(taps(vnet0), heldInLAN)
	m.expect(taps(tap(10, "vnet0", lan)), "web "+mac+"@lan")
}

func TestCheckingAMoveChangesNothing(t *testing.T) {
	m := withPinnedTap(t)
	m.domain("db", os.Getpid(), bridged(mac, "vnet1"))
	m.domain("clone", os.Getpid(), bridged(mac, "vnet2"))
	check := func(links ...topology.Link) error {
		bridges := []topology.Link{{Index: lan, Name: "br0", Kind: "bridge"}, {Index: blue, Name: "br1", Kind: "bridge"}}
		return m.discovery.CheckMove(topology.New(append(bridges, links...)), m.now, 10, "blue")
	}
	web, db, clone := tap(10, "vnet0", blue), tap(11, "vnet1", blue), tap(12, "vnet2", lan)
	const blocked = "clone unserved: vnet0 already uses this MAC address in the network lan; that tap is not served because its network changed"
	m.expect(taps(web, db, clone), heldInLAN, "db "+mac+"@blue", blocked)
	if err := check(web, db, clone); fmt.Sprint(err) != "vnet1 already uses this MAC address in the network blue" {
		t.Errorf("got %v", err)
	}
	m.expect(taps(web, clone), heldInLAN, blocked)
	m.discovery.Places = map[int]Place{10: {Problem: "handover", NewNetwork: "blue"}}
	if err := check(tap(10, "vnet0", foreign), clone); err != nil {
		t.Error(err)
	}
	m.expect(taps(tap(10, "vnet0", foreign), clone), "web unserved: handover", blocked)
}

func TestAVMHasAHomeOnceALateTapGetsANetwork(t *testing.T) {
	m := newMachine(t)
	const second = "02:54:00:00:00:13"
	m.domain("web", os.Getpid(), bridged(mac, "vnet0"), bridged(second, "vnet1"))
	home := func(links ...topology.Link) string {
		bridges := []topology.Link{{Index: lan, Name: "br0", Kind: "bridge"}, {Index: blue, Name: "br1", Kind: "bridge"}}
		return m.discovery.Find(topology.New(append(bridges, links...)), m.now)[1].Home
	}
	if got := home(tap(8, "vnet0", lan), tap(9, "vnet1", blue)); got != "" {
		t.Errorf("a VM that starts in two networks has the home %q", got)
	}
	m.expect(taps(tap(10, "vnet0", lan), tap(11, "vnet1", foreign)), "web "+mac+"@lan", "web ignored")
	m.restart()
	if got := home(tap(10, "vnet0", lan), tap(11, "vnet1", blue)); got != "lan" {
		t.Errorf("got the home %q", got)
	}
}

func TestAMarkLastsAsLongAsItsTapAndCoversTheOtherTapsOfItsVM(t *testing.T) {
	m := newMachine(t)
	const second, third = "02:54:00:00:00:13", "02:54:00:00:00:14"
	m.domain("web", os.Getpid(), bridged(mac, "vnet0"), bridged(second, "vnet1"))
	m.domain("db", os.Getpid(), bridged(third, "vnet2"))
	links := taps(tap(10, "vnet0", lan), tap(11, "vnet1", lan), tap(12, "vnet2", lan))
	expectMarks := func(want string) {
		t.Helper()
		m.expect(links, "web", "web", "db")
		m.restart()
		nics := m.discovery.Find(topology.New(append(links, topology.Link{Index: lan, Name: "br0", Kind: "bridge"})), m.now)
		if got := nics[0].Mark + "," + nics[1].Mark + "," + nics[2].Mark; got != want {
			t.Errorf("got the marks %q, want %q", got, want)
		}
	}
	expectMarks(",,")
	m.discovery.KeepMark(11, "a")
	expectMarks("a,a,")
	m.discovery.KeepMark(10, "b")
	m.discovery.KeepMark(11, "")
	expectMarks("b,a,")
	m.discovery.Repin(11, "lan")
	expectMarks("b,b,")
	links[0].Index = 9
	expectMarks(",,")
}
