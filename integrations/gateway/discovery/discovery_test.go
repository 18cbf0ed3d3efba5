package discovery

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/topology"
)

const (
	mac    = "52:54:00:00:00:13"
	tapMAC = "fe:54:00:00:00:13"
	// The indexes of the bridges.
	lan, blue, foreign, aware, ovs = 1, 2, 3, 4, 5
)

var networks = []config.Network{
	{Name: "lan", Bridge: "br0"}, {Name: "blue", Bridge: "br1"}, {Name: "office", Bridge: "aware"}, {Name: "red", Bridge: "aware", VLAN: 20},
}

type machine struct {
	*testing.T
	folders   Folders
	discovery *Discovery
	now       time.Time
}

func newMachine(t *testing.T) *machine {
	m := &machine{T: t, folders: Folders{t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()}, now: time.Now()}
	m.restart()
	return m
}

func (m *machine) restart() {
	m.discovery = New(networks, m.folders)
}

func (m *machine) write(path, text string) {
	m.Helper()
	if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path)); err != nil {
		m.Fatal(err)
	}
}

func (m *machine) domain(name string, pid int, interfaces ...string) {
	m.write(filepath.Join(m.folders.Libvirt, name+".xml"), fmt.Sprintf(
		"<domstatus state='running' pid='%d'><devices><device alias='net0'/></devices><domain><name>%s</name><devices>%s</devices></domain></domstatus>",
		pid, name, strings.Join(interfaces, "")))
}

func (m *machine) proxmoxVM(node, id, text string) {
	m.write(filepath.Join(m.folders.Proxmox, node, "qemu-server", id+".conf"), text)
}

func (m *machine) attach(index int, attachment Attachment) {
	if err := Attach(m.folders.Run, index, attachment); err != nil {
		m.Fatal(err)
	}
}

// expect compares one line for each NIC: its VM, and its name or its state with the start of the reason.
func (m *machine) expect(taps []topology.Link, want ...string) {
	m.Helper()
	t := topology.New(append([]topology.Link{
		{Index: lan, Name: "br0", Kind: "bridge"}, {Index: blue, Name: "br1", Kind: "bridge"}, {Index: foreign, Name: "br2", Kind: "bridge"},
		{Index: aware, Name: "aware", Kind: "bridge", VLANAware: true, DefaultVLAN: 1}, {Index: ovs, Name: "ovs-system", Kind: "openvswitch"},
	}, taps...))
	nics := m.discovery.Find(t, m.now)
	// The kernel has none of these devices, so their attachments would be dropped.
	m.discovery.attached.Last = nil
	if err := m.discovery.Save(t); err != nil {
		m.Fatal(err)
	}
	if len(nics) != len(want) {
		m.Fatalf("got %+v, want %q", nics, want)
	}
	for i, nic := range nics {
		got := fmt.Sprintf("%s %s: %s", nic.VM, nic.State, nic.Reason)
		if nic.State == Served {
			got = nic.VM + " " + nic.Name()
		}
		if !strings.HasPrefix(got, want[i]) {
			m.Errorf("got %q, want %q", got, want[i])
		}
	}
}

func tap(index int, name string, bridge int) topology.Link {
	return topology.Link{Index: index, Name: name, Kind: "tuntap", MAC: tapMAC, Master: bridge}
}

func taps(links ...topology.Link) []topology.Link { return links }

func bridged(mac, tap string) string {
	return fmt.Sprintf("<interface type='bridge'><mac address='%s'/><target dev='%s'/></interface>", mac, tap)
}

func TestLibvirtNamesATapByItsDomain(t *testing.T) {
	m, vnet0 := newMachine(t), taps(tap(10, "vnet0", lan))
	m.expect(vnet0, " unserved: no libvirt or Proxmox VM")
	m.domain("web", os.Getpid(), bridged("02:54:00:00:00:13", "vnet0"))
	m.expect(vnet0, "web 02:54:00:00:00:13@lan")
	m.domain("web", os.Getpid(), bridged("52:54:00:00:00:14", "vnet0"))
	m.expect(vnet0, "web unserved: libvirt did not create this tap")
	m.domain("web", os.Getpid(), "<interface type='ethernet'><mac address='52:54:00:00:00:14'/><target dev='vnet0' managed='no'/></interface>")
	m.expect(vnet0, "web 52:54:00:00:00:14@lan")
	m.domain("db", os.Getpid(), bridged(mac, "vnet0"))
	m.expect(vnet0, " unserved: the libvirt domains db and web both list this tap")
	// No process can have this id.
	m.domain("web", 1<<22+1, bridged(mac, "vnet0"))
	m.expect(vnet0, "db "+mac+"@lan")
	m.write(filepath.Join(m.folders.Libvirt, "db.xml"), "<domstatus")
	m.expect(vnet0, " unserved: no libvirt", "db unserved: can't read libvirt's status file")
}

func TestAFailedStatCutsNoGuestOff(t *testing.T) {
	m, vnet0 := newMachine(t), taps(tap(10, "vnet0", lan))
	m.domain("web", os.Getpid(), bridged(mac, "vnet0"))
	m.expect(vnet0, "web "+mac+"@lan")
	file := filepath.Join(m.folders.Libvirt, "web.xml")
	if err := cmp.Or(os.Remove(file), os.Symlink(file, file)); err != nil {
		t.Fatal(err)
	}
	m.expect(vnet0, "web "+mac+"@lan")
}

func TestNICsThatCannotBeServedHaveAReason(t *testing.T) {
	m := newMachine(t)
	m.domain("web", os.Getpid(), bridged(mac, "a"), bridged(mac, "b"), bridged(mac, "c"), bridged(mac, "d"), bridged(mac, "e"),
		"<interface type='network'><mac address='52:54:00:00:00:01'/><actual type='hostdev'/></interface>",
		"<interface type='vhostuser'><mac address='52:54:00:00:00:02'/><target dev='vhost0'/></interface>")
	m.expect(taps(tap(10, "a", foreign), tap(11, "b", 0), tap(12, "c", ovs), topology.Link{Index: 13, Name: "d", Kind: "macvtap"},
		tap(14, "e", aware), tap(15, "vpn0", 0), tap(16, "other", foreign), topology.Link{Index: 17, Name: "eth0", Master: lan}),
		"web ignored: the gateway has no network on br2", "web unserved: the tap is not connected to a bridge", "web unserved: the tap is on Open vSwitch, which is not supported",
		"web unserved: a macvtap", "web ignored: aware accepts only VLAN-tagged frames",
		"web unserved: a NIC of the type hostdev", "web unserved: a NIC of the type vhostuser")
}

func TestProxmoxNamesATapByItsConfiguration(t *testing.T) {
	m := newMachine(t)
	nics := taps(tap(10, "tap113i1", lan), tap(11, "tap113i2", lan), tap(12, "tap114i0", lan), topology.Link{Index: 13, Name: "veth115i0", Master: lan})
	m.proxmoxVM("a", "1130", "net1: virtio=BC:24:11:00:00:09,bridge=br0\n")
	m.proxmoxVM("b", "113", "#net1: virtio=BC:24:11:00:00:08,bridge=br0\nname: web\nnet1: e1000=BC:24:11:00:00:01,bridge=br0,firewall=1\n"+
		"net10: virtio=BC:24:11:00:00:07,bridge=br0\n\n[PENDING]\nnet1: virtio=BC:24:11:00:00:02,bridge=br0\nnet2: virtio=BC:24:11:00:00:03,bridge=br0\n")
	m.expect(nics, "web bc:24:11:00:00:01@lan", "113 unserved: VM 113 has no net2", "114 unserved: Proxmox has no VM 114", "115 ignored: this NIC belongs to a container")

	// Proxmox writes the file after it has plugged a NIC.
	m.proxmoxVM("b", "113", "net1: virtio=BC:24:11:00:00:02,bridge=br0\nnet2: model=virtio,macaddr=BC:24:11:00:00:03,bridge=br0\n")
	m.expect(nics[:2], "113 bc:24:11:00:00:02@lan", "113 bc:24:11:00:00:03@lan")

	// While /etc/pve is away, a tap keeps its name, but passes it on to no other.
	os.RemoveAll(m.folders.Proxmox)
	m.now = m.now.Add(time.Hour)
	m.expect(taps(nics[0], tap(20, "tap113i2", lan)), "113 bc:24:11:00:00:02@lan", "113 unserved: can't read Proxmox's configuration")
}

func TestATapOfProxmoxIsNotServedOnItsWayToAVLAN(t *testing.T) {
	m, port := newMachine(t), tap(10, "tap113i0", aware)
	m.proxmoxVM("a", "113", "net0: virtio="+mac+",bridge=aware,tag=20\n")
	port.PVID = 1
	m.expect(taps(port), "113 unserved: the tap is on aware, but the VM's Proxmox configuration specifies aware:20")
	port.PVID = 20
	m.expect(taps(port), "113 "+mac+"@red")
}

func TestTheLaterOfTwoNICsIsNotServed(t *testing.T) {
	m := newMachine(t)
	m.domain("old", os.Getpid(), bridged(mac, "vnet0"))
	m.domain("new", os.Getpid(), bridged(mac, "vnet1"))
	m.expect(taps(tap(10, "vnet0", blue), tap(11, "vnet1", lan)), "old "+mac+"@blue", "new "+mac+"@lan")
	m.discovery.Repin(10, "lan")
	together := taps(tap(10, "vnet0", lan), tap(11, "vnet1", lan))
	for range 2 {
		m.expect(together, "old unserved: vnet1 already uses this MAC address in the network lan", "new "+mac+"@lan")
		m.restart()
	}
	m.expect(together[:1], "old "+mac+"@lan")
	m.expect(together, "old "+mac+"@lan", "new unserved: vnet0 already uses")
}

func TestAHolderKeepsItsNameUntilItHasAnother(t *testing.T) {
	m := newMachine(t)
	m.domain("old", os.Getpid(), bridged(mac, "vnet0"))
	m.domain("new", os.Getpid(), bridged(mac, "vnet1"))
	const refused = "new unserved: vnet0 already uses"
	for bridge, want := range []string{0: "old unserved: the tap is not connected to a bridge", lan: "old " + mac + "@lan", foreign: "old ignored"} {
		if want != "" {
			m.expect(taps(tap(10, "vnet0", lan), tap(11, "vnet1", lan)), "old "+mac+"@lan", refused)
			m.expect(taps(tap(10, "vnet0", bridge), tap(11, "vnet1", lan)), want, refused)
			m.restart()
		}
	}
	m.expect(taps(tap(10, "vnet0", blue), tap(11, "vnet1", lan)), "old unserved: the tap was plugged", refused)
	m.discovery.Repin(10, "blue")
	m.expect(taps(tap(10, "vnet0", blue), tap(11, "vnet1", lan)), "old "+mac+"@blue", "new "+mac+"@lan")
	// The tap outlives its VM.
	m.domain("new", 0)
	m.discovery.Repin(10, "lan")
	m.expect(taps(tap(10, "vnet0", lan), tap(11, "vnet1", lan)), "old "+mac+"@lan", " unserved: no libvirt")
}

func TestAnAttachmentHoldsForOneDevice(t *testing.T) {
	m := newMachine(t)
	m.attach(10, Attachment{Tap: "fc0", MAC: mac, VM: "web"})
	m.expect(taps(tap(10, "fc0", blue)), "web "+mac+"@blue")
	m.expect(taps(tap(10, "fc0", 0)), "web unserved: the tap is not connected to a bridge")
	m.expect(taps(tap(11, "fc0", blue)), " unserved: no libvirt")
	m.expect(taps(tap(10, "fc1", blue)), " unserved: the tap was attached as fc0")
	m.expect(taps(tap(10, "fc1", 0)), " unserved: the tap was attached as fc0")
	m.attach(10, Attachment{Tap: "fc0", MAC: mac, VM: "web", Network: "lan"})
	m.expect(taps(tap(10, "fc0", 0)), "web "+mac+"@lan")
	m.expect(taps(tap(10, "fc0", blue)), "web unserved: the tap was attached with --network lan, but its bridge belongs to the network blue")
	m.expect(taps(tap(10, "fc0", ovs)), "web unserved: the gateway's nftables rules can't protect a tap on ovs-system")
	m.attach(10, Attachment{Tap: "fc0", MAC: mac, VM: "web", Network: "green"})
	m.expect(taps(tap(10, "fc0", 0)), "web unserved: the gateway has no network green")
}

func TestSpellingsOfMACAddresses(t *testing.T) {
	for _, text := range []string{"BC:24:11:00:00:0A", "bc-24-11-00-00-0a", "bc24.1100.000a", "bc241100000a"} {
		if got, err := ParseMAC(text); got != "bc:24:11:00:00:0a" {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "52:54:00", "01:00:5e:00:00:01", "00:00:00:00:00:00", "02:00:5e:10:00:00:00:01", mac + "@lan"} {
		if got, err := ParseMAC(text); err == nil {
			t.Errorf("%s: got %q", text, got)
		}
	}
}
