package discovery

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"metad/integrations/gateway/topology"
)

func uuidOf(n int) string { return fmt.Sprintf("abcdef00-0000-4000-8000-%012d", n) }

// newBareMachine has neither libvirt nor Proxmox until a test writes their files.
func newBareMachine(t *testing.T) *machine {
	m, root := newMachine(t), t.TempDir()
	m.folders.Libvirt, m.folders.LibvirtDefinitions, m.folders.Proxmox = root+"/run", root+"/definitions", root+"/pve/nodes"
	m.restart()
	return m
}

func (m *machine) definition(name, text string) {
	m.write(filepath.Join(m.folders.LibvirtDefinitions, name), text)
}

// inventory is that of a new process.
func (m *machine) inventory() *Inventory {
	return &Inventory{Folders: m.folders, MemoryFile: m.folders.Run + "/transient.json"}
}

func (m *machine) expectInventory(numbers ...int) {
	m.Helper()
	var want []string
	for _, n := range numbers {
		want = append(want, uuidOf(n))
	}
	vms, err := m.inventory().All()
	var got []string
	for _, vm := range vms {
		got = append(got, vm.UUIDs...)
	}
	if slices.Sort(got); err != nil || !slices.Equal(slices.Compact(got), want) {
		m.Fatalf("got %q (%v), want %q", got, err, want)
	}
}

func TestTheInventoryHasStoppedAndTransientDomains(t *testing.T) {
	m := newBareMachine(t)
	m.expectInventory()
	m.definition("stopped.xml", "<?xml version='1.0'?>\n<!-- generated -->\n<domain><name>stopped</name><uuid>"+uuidOf(1)+"</uuid></domain>")
	m.definition("moved.xml", "<domain><name>moved</name><uuid>"+uuidOf(9)+"</uuid><hwuuid>"+uuidOf(2)+"</hwuuid></domain>")
	m.definition("networks/default.xml", "<network/>")
	m.definition("half.xml.new", "<dom")
	m.expectInventory(1, 2)
	for name, n := range map[string]int{"transient": 3, "stopped": 1} {
		m.write(m.folders.Libvirt+"/"+name+".xml", "<domstatus><domain><name>"+name+"</name><uuid>"+uuidOf(n)+"</uuid></domain></domstatus>")
	}
	m.expectInventory(1, 2, 3)
	os.RemoveAll(m.folders.Libvirt)
	os.Remove(m.folders.LibvirtDefinitions + "/stopped.xml")
	m.expectInventory(2, 3)
	m.definition("transient.xml", "<domain><name>transient</name><uuid>"+uuidOf(3)+"</uuid></domain>")
	m.expectInventory(2, 3)
	os.Remove(m.folders.LibvirtDefinitions + "/transient.xml")
	m.expectInventory(2)
}

func TestTheLocalListHasOnlyThisNodeOfProxmox(t *testing.T) {
	m := newBareMachine(t)
	m.proxmoxVM("a", "100", "name: here\nnet3: virtio="+mac+",bridge=br0\n[old]\nname: earlier")
	m.proxmoxVM("b", "101", "name: there")
	os.Symlink("nodes/a", filepath.Dir(m.folders.Proxmox)+"/local")
	vms, err := m.inventory().Local()
	if want := []VM{{Key: "proxmox/100", Name: "here", MACs: []string{mac}}}; err != nil || fmt.Sprint(vms) != fmt.Sprint(want) {
		t.Errorf("got %v (%v), want %v", vms, err, want)
	}
}

func TestAProofSurvivesChangesButNoCopyHasIt(t *testing.T) {
	ofProxmox := func(id, generation, more string) string {
		return parseProxmoxConfig("vmgenid: "+generation+"\n"+more, id, "net0").proof
	}
	ofDomain := func(name, uuid, disk string) string {
		d, _ := parseDomain(fmt.Appendf(nil, "<s><domain><name>%s</name><uuid>%s</uuid><hwuuid>%s</hwuuid><devices><disk><source file='%s'/></disk></devices></domain></s>", name, uuid, uuidOf(9), disk))
		return d.proof()
	}
	vm, domain := ofProxmox("100", uuidOf(1), ""), ofDomain("a", uuidOf(1), "/a")
	for what, holds := range map[string]bool{
		"a new UUID":       ofProxmox("100", uuidOf(1), "name: b\nsmbios1: uuid="+uuidOf(2)) == vm,
		"a reused id":      ofProxmox("100", uuidOf(2), "") != vm,
		"a copied file":    ofProxmox("101", uuidOf(1), "") != vm,
		"no generation id": ofProxmox("100", "0", "") == "",
		"a renamed domain": ofDomain("b", uuidOf(1), "/a") == domain,
		"a copied hwuuid":  ofDomain("a", uuidOf(2), "/a") != domain,
		"another disk":     ofDomain("a", uuidOf(1), "/b") != domain,
	} {
		if !holds {
			t.Errorf("wrong proof after %s", what)
		}
	}
}

func TestTheInventoryHasAllNodesAndSectionsOfProxmox(t *testing.T) {
	m := newBareMachine(t)
	m.proxmoxVM("a", "100", "#smbios1: uuid="+uuidOf(9)+"\nsmbios1: uuid="+uuidOf(1)+"\n[PENDING]\nsmbios1: uuid="+uuidOf(2)+"\n[old]\nsmbios1: uuid="+uuidOf(3))
	m.proxmoxVM("b", "101", "lock: clone\nsmbios1: base64=1,product=eA==,uuid="+strings.ToUpper(uuidOf(4))+"\n")
	m.proxmoxVM("b", "102", "lock: backup\nname: without-uuid\n")
	m.write(m.folders.Proxmox+"/c/lxc/103.conf", "lock: create\n")
	m.write(m.folders.Proxmox+"/stray", "")
	m.expectInventory(1, 2, 3, 4)
}

func TestAnyDoubtMakesTheInventoryIncomplete(t *testing.T) {
	for want, prepare := range map[string]func(m *machine){
		"100.conf: the VM is being created": func(m *machine) { m.proxmoxVM("a", "100", "lock: create\n") },
		"101.conf: the VM is being created": func(m *machine) { m.proxmoxVM("a", "101", "# qmclone temporary file\nlock: clone\n") },
		"102.conf: the VM is being created": func(m *machine) { m.proxmoxVM("a", "102", "") },
		"100.conf is not a regular file":    func(m *machine) { m.write(m.folders.Proxmox+"/a/qemu-server/100.conf/x", "") },
		"check that pve-cluster runs":       func(m *machine) { os.Mkdir(filepath.Dir(m.folders.Proxmox), 0o700) },
		"nodes is empty":                    func(m *machine) { os.MkdirAll(m.folders.Proxmox, 0o700) },
		"qemu-server: too many levels": func(m *machine) {
			os.MkdirAll(m.folders.Proxmox+"/a", 0o700)
			os.Symlink("qemu-server", m.folders.Proxmox+"/a/qemu-server")
		},
		"can't read libvirt's definitions":                       func(m *machine) { os.Mkdir(m.folders.Libvirt, 0o700) },
		"run: not a directory":                                   func(m *machine) { m.write(m.folders.Libvirt, "") },
		"cut.xml: XML syntax error":                              func(m *machine) { m.definition("cut.xml", "<domain><name>cut</name>") },
		"empty.xml: the file does not describe a libvirt domain": func(m *machine) { m.definition("empty.xml", "") },
		"running.xml: EOF": func(m *machine) {
			os.Mkdir(m.folders.LibvirtDefinitions, 0o700)
			m.write(m.folders.Libvirt+"/running.xml", "")
		},
		"gone.xml keep appearing or vanishing": func(m *machine) {
			os.Mkdir(m.folders.LibvirtDefinitions, 0o700)
			os.Symlink("nowhere", m.folders.LibvirtDefinitions+"/gone.xml")
		},
	} {
		m := newBareMachine(t)
		prepare(m)
		if _, err := m.inventory().All(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAMigrationHidesNoVM(t *testing.T) {
	m := newBareMachine(t)
	for n := range 20 {
		m.proxmoxVM(fmt.Sprintf("node%02d", n), fmt.Sprint(n), "name: other")
	}
	m.proxmoxVM("node19", "100", "smbios1: uuid="+uuidOf(1))
	from, to := m.folders.Proxmox+"/node19/qemu-server/100.conf", m.folders.Proxmox+"/node00/qemu-server/100.conf"
	for range 100 {
		moved := make(chan error)
		go func() { moved <- os.Rename(from, to) }()
		m.expectInventory(1)
		if err := <-moved; err != nil {
			t.Fatal(err)
		}
		from, to = to, from
	}
}

// expectFacts compares the key and the tags of each NIC's VM.
func (m *machine) expectFacts(taps []topology.Link, want string) {
	m.Helper()
	var got []string
	for _, nic := range m.discovery.Find(topology.New(append(taps, topology.Link{Index: lan, Name: "br0", Kind: "bridge"})), m.now) {
		got = append(got, fmt.Sprint(nic.VMKey, nic.SplitTags()))
	}
	if strings.Join(got, " ") != want {
		m.Errorf("got %q, want %q", got, want)
	}
}

func TestProxmoxTagsAreThoseAtTheStartOfTheVM(t *testing.T) {
	m := newMachine(t)
	twin := "name: twin\nsmbios1: uuid=" + uuidOf(1) + "\nnet0: virtio=" + mac + ",bridge=br0\n"
	m.proxmoxVM("a", "100", "tags: old\n"+twin)
	m.proxmoxVM("a", "101", "#tags: note\n"+twin+"[snapshot]\ntags: past\n")
	m.expectFacts(taps(tap(10, "tap100i0", lan), tap(11, "tap101i0", lan)), "proxmox/100[old] proxmox/101[]")
	m.now = m.now.Add(proxmoxSettleTime)
	m.expectFacts(taps(tap(10, "tap100i0", lan)), "proxmox/100[old]")
	m.proxmoxVM("a", "100", "tags: web;db\n"+twin)
	m.expectFacts(taps(tap(12, "tap100i0", lan)), "proxmox/100[web db]")
}

func TestLibvirtTagsAreInTheDomainsOwnMetadata(t *testing.T) {
	for elements, want := range map[string]string{
		"<metadata><m:tags xmlns:m='urn:metad'> web,db;\n\tx </m:tags></metadata>":               "[web db x]",
		"<metadata><tags xmlns='urn:metad'>web</tags></metadata>":                                "[web]",
		"<metadata><metad:tags xmlns:metad='urn:other'>web</metad:tags></metadata>":              "[]",
		"<metadata><o:app xmlns:o='urn:o'><tags xmlns='urn:metad'>web</tags></o:app></metadata>": "[]",
		"<os><metadata><tags xmlns='urn:metad'>web</tags></metadata></os>":                       "[]",
	} {
		m := newMachine(t)
		m.write(m.folders.Libvirt+"/a.xml", fmt.Sprintf("<domstatus pid='%d'><domain><name>a</name>%s<devices>%s</devices></domain></domstatus>",
			os.Getpid(), elements, bridged(mac, "vnet0")))
		m.expectFacts(taps(tap(10, "vnet0", lan)), "libvirt/a"+want)
	}
}

func TestACorruptListOfTransientDomainsFailsWithARemedy(t *testing.T) {
	m := newMachine(t)
	m.folders.Proxmox = filepath.Join(t.TempDir(), "pve/nodes")
	m.folders.LibvirtDefinitions = t.TempDir()
	inventory := m.inventory()
	m.write(inventory.MemoryFile, `[{"Key":`)
	if _, err := inventory.All(); err == nil || !strings.Contains(err.Error(), "first start the transient domains") {
		t.Fatalf("got %v", err)
	}
	if err := os.Remove(inventory.MemoryFile); err != nil {
		t.Fatal(err)
	}
	if _, err := inventory.All(); err != nil {
		t.Fatal(err)
	}
}
