// Package discovery decides which NICs the gateway serves, and under which names (MAC@network). It trusts only the
// hypervisor's files and the kernel, and never looks at a guest's frames.
package discovery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"metad/integrations/gateway/background"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/topology"
)

// State says what the gateway does with a NIC.
type State string

const (
	Served State = "served"
	// Unserved NICs probably need the operator.
	Unserved State = "unserved"
	// Ignored NICs are in none of the gateway's networks.
	Ignored State = "ignored"
)

// NIC is a network interface of a VM.
type NIC struct {
	// Index and Tap name its device on this machine, if it has one.
	Index int    `json:"-"`
	Tap   string `json:"tap,omitempty"`
	VM    string `json:"vm,omitempty"`
	// VMKey is the same for all NICs of one VM. Unlike the name and the UUID, the VM's owner can't copy it from another VM. It is
	// empty for an attached NIC.
	VMKey string `json:"-"`
	// Proof is a fingerprint that identifies the VM over time, whatever happens to its NICs. No later VM gets it.
	// It is empty if there is none.
	Proof string `json:"-"`
	// Tags are those of the VM, as the hypervisor's file has them. See SplitTags.
	Tags string `json:"-"`
	SMBIOS
	Drive Drive `json:"drive,omitempty"`
	// MAC is in lower case, with colons.
	MAC     string `json:"mac,omitempty"`
	Network string `json:"network,omitempty"`
	// Segment is set if the cluster has assigned the network. See relay.AssignedNetwork.Segment.
	Segment string `json:"segment,omitempty"`
	// PinnedNetwork is the only network in which the tap may be served. It is empty until the tap has been in a network.
	PinnedNetwork string `json:"pinnedNetwork,omitempty"`
	// NewNetwork is set if the tap is held. It is the network that the tap's bridge or VLAN has now.
	NewNetwork string `json:"newNetwork,omitempty"`
	// Home is the network that the VM was in before another of its taps got a network. It is empty if there is no such tap.
	Home string `json:"-"`
	// Mark is a text in which the nodes have recorded the VM's tenant, so that they still know it after a restore.
	Mark string `json:"-"`
	// Source is libvirt, proxmox or attach.
	Source string `json:"source,omitempty"`
	State  State  `json:"state"`
	// Reason says why it is not served. In `status`, it may also say why the VM of a served NIC is not enrolled.
	Reason string `json:"reason,omitempty"`
	// NeedsGroup is true if the tap is on none of the networks' bridges or VLANs. The gateway then puts it into the device group
	// topology.GuardedGroup, so that the guard (nftables rules that stop guests from posing as the metadata service) covers it too.
	NeedsGroup bool `json:"-"`
}

// Name is the NIC's address in the cluster.
func (n NIC) Name() string {
	return n.MAC + "@" + n.Network
}

// SplitTags returns the tags of the VM.
func (n NIC) SplitTags() []string {
	return strings.FieldsFunc(n.Tags, func(c rune) bool { return c == ',' || c == ';' || unicode.IsSpace(c) })
}

// MarkUnserved makes the NIC unserved.
func (n *NIC) MarkUnserved(format string, args ...any) {
	n.State, n.Reason = Unserved, fmt.Sprintf(format, args...)
}

// Place is where the cluster's assignment puts a tap. It has either Network and Segment, or a Problem, or nothing.
type Place struct {
	Network, Segment, Problem string
	// FirstNetwork is the first network that the tap has had on this segment. NewNetwork is set if a handover holds the tap.
	FirstNetwork, NewNetwork string
	// Since is set if the segment has no network. A handover after this revision would hold the tap.
	Since uint64
}

// Folders are the places of the files that name NICs.
type Folders struct {
	Libvirt, Proxmox string
	// LibvirtDefinitions has libvirt's stopped domains too. Only Inventory reads it.
	LibvirtDefinitions string
	// Run is the gateway's own folder. It must be empty after a reboot, because its files refer to device indexes.
	Run string
}

// DefaultFolders are those of a real hypervisor.
var DefaultFolders = Folders{
	Libvirt: "/run/libvirt/qemu", Proxmox: "/etc/pve/nodes", LibvirtDefinitions: "/etc/libvirt/qemu", Run: "/run/metad-gateway",
}

// Discovery finds the NICs of running VMs. While a folder hangs, it uses the files that it last read from that folder. It is
// not safe for concurrent use.
type Discovery struct {
	// FolderTimeout is how long one call waits for one folder.
	FolderTimeout time.Duration
	// Places has the taps on managed bridges, by index.
	Places   map[int]Place
	networks []config.Network
	folders  Folders
	libvirt  background.Task[libvirt]
	proxmox  background.Task[proxmox]
	attached background.Task[attachments]
	saved    background.Task[savedTaps]
	holders  holders
	pins     pins
	// Until the holders and pins are loaded, no NIC is served, and no file is written.
	isLoaded bool
}

type savedTaps struct {
	holders holders
	pins    pins
	err     error
}

// New reads no file yet.
func New(networks []config.Network, folders Folders) *Discovery {
	return &Discovery{FolderTimeout: 3 * time.Second, networks: networks, folders: folders}
}

// load tries to read the files that Save has stored.
func (d *Discovery) load(t *topology.Topology) {
	d.saved.Run(d.FolderTimeout, func(savedTaps) savedTaps {
		pins, err := loadPins(d.folders.Run)
		return savedTaps{loadHolders(d.folders.Run), pins, err}
	})
	switch saved := d.saved.Last; {
	case d.saved.IsStuck():
	case saved.err == nil:
		d.holders, d.pins, d.isLoaded = saved.holders, saved.pins, true
	case errors.Is(saved.err, errCorruptPins):
		d.holders, d.pins, d.isLoaded = saved.holders, lostPins(t, d.attached.Last), true
	}
}

// LoadError tells why no NIC is served, or returns nil.
func (d *Discovery) LoadError() error {
	if d.isLoaded {
		return nil
	}
	return d.saved.Last.err
}

func (d *Discovery) read(t *topology.Topology, now time.Time) {
	d.libvirt.Run(d.FolderTimeout, func(last libvirt) libvirt {
		return libvirt{last.domains.refresh(d.folders.Libvirt, ".xml", parseDomain), t}
	})
	d.proxmox.Run(d.FolderTimeout, func(last proxmox) proxmox { return last.refresh(d.folders.Proxmox, t, now) })
	d.attached.Run(d.FolderTimeout, func(last attachments) attachments {
		return attachments(files[Attachment](last).refresh(attachmentFolder(d.folders.Run), ".json", parseAttachment))
	})
}

// HangError returns an error that names the folders whose file system hangs, or nil.
func (d *Discovery) HangError() error {
	var hung []string
	for folder, hangs := range map[string]bool{
		d.folders.Libvirt: d.libvirt.IsStuck(), d.folders.Proxmox: d.proxmox.IsStuck(), d.folders.Run: d.attached.IsStuck() || d.saved.IsStuck(),
	} {
		if hangs {
			hung = append(hung, folder)
		}
	}
	if slices.Sort(hung); hung == nil {
		return nil
	}
	return fmt.Errorf("new VMs get no metadata while the file system hangs in %s", strings.Join(hung, " and "))
}

// Find lists the NICs of all running VMs. No two served ones have the same name.
func (d *Discovery) Find(t *topology.Topology, now time.Time) []NIC {
	if d.read(t, now); !d.isLoaded {
		d.load(t)
	}
	byTap, withoutTap := d.libvirt.Last.nics()
	hang := d.HangError()
	d.pins = d.pins.existingIn(t)
	var nics []NIC
	for _, link := range t.Links {
		segment, place := t.SegmentOf(link), d.Places[link.Index]
		nic := NIC{Index: link.Index, Tap: link.Name, Network: cmp.Or(segment.Network(d.networks), place.Network), Segment: place.Segment, State: Served}
		switch {
		case d.attached.Last.identify(&nic, t, d.networks):
		case identifyByLibvirt(&nic, link, byTap[link.Index]):
		case d.proxmox.Last.identify(&nic, segment):
		case d.attached.Last.explainRename(&nic):
			nics = append(nics, nic)
			continue
		case hang != nil && (nic.Source != "" || link.Kind == "tuntap" && nic.Network != ""):
			nic.MarkUnserved("%v", hang)
		case link.Kind == "tuntap" && nic.Network != "":
			nic.MarkUnserved("no libvirt or Proxmox VM uses this tap; for another hypervisor, use `metad-gateway attach`")
		default:
			continue
		}
		if !d.isLoaded && nic.State == Served && nic.Network != "" {
			nic.MarkUnserved("%v", cmp.Or(d.LoadError(), hang))
		}
		d.pins.enforce(&nic, place, d.attached.Last[attachmentFile(link.Index)].value.ID)
		switch {
		case nic.NewNetwork != "":
		case place.Problem != "" && (nic.Network == "" || nic.State != Served):
			nic.MarkUnserved("%s", place.Problem)
		case nic.Network == "":
			explainNoNetwork(&nic, link, segment)
		}
		nics = append(nics, nic)
	}
	d.pins.setHomes(nics)
	d.pins.setMarks(nics)
	d.holders = d.holders.markDuplicates(nics, hang != nil)
	return append(nics, withoutTap...)
}

// Save stores the pins and the holder of each NIC name, for the next process. It also deletes the attachments of devices that are gone.
func (d *Discovery) Save(t *topology.Topology) error {
	if !d.isLoaded {
		return d.LoadError()
	}
	current, pins, attached := d.holders, d.pins, d.attached.Last
	d.saved.Run(d.FolderTimeout, func(last savedTaps) savedTaps {
		if !maps.Equal(pins, last.pins) {
			if last.err = writeJSON(filepath.Join(d.folders.Run, pinsFile), pins); last.err != nil {
				return last
			}
			last.pins = pins
		}
		if !maps.Equal(current, last.holders) {
			if last.err = writeJSON(filepath.Join(d.folders.Run, holdersFile), current); last.err != nil {
				return last
			}
		}
		return savedTaps{current, pins, attached.prune(attachmentFolder(d.folders.Run), t)}
	})
	return d.saved.Last.err
}

func explainNoNetwork(nic *NIC, link topology.Link, segment topology.Segment) {
	switch {
	case link.Kind == "macvtap":
		nic.MarkUnserved("a macvtap NIC can't be served; put it on a Linux bridge")
	case segment.Bridge.Kind == "openvswitch":
		nic.MarkUnserved("the tap is on Open vSwitch, which is not supported; put it on a Linux bridge")
	case segment.Bridge.Kind != "bridge":
		nic.MarkUnserved("the tap is not connected to a bridge")
	case segment.Bridge.VLANAware && segment.VLAN == 0:
		nic.State, nic.Reason = Ignored, fmt.Sprintf("%s accepts only VLAN-tagged frames from this tap, and the gateway serves only untagged traffic", segment.Bridge.Name)
	default:
		nic.State, nic.Reason = Ignored, fmt.Sprintf("the gateway has no network on %s", segment)
	}
}

// ParseMAC accepts the usual spellings of a NIC's address, and returns it in lower case, with colons.
func ParseMAC(text string) (string, error) {
	mac, err := net.ParseMAC(text)
	if err != nil || len(mac) != 6 || mac[0]&1 != 0 || slices.Max(mac) == 0 {
		return "", fmt.Errorf("%q is not the MAC address of a NIC, such as 52:54:00:00:00:13", text)
	}
	return mac.String(), nil
}
