// Package discovery decides which NICs the gateway serves, and under which names. It believes the hypervisor's files
// and the kernel, and never looks at a frame.
package discovery

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"time"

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
	SMBIOS
	// MAC is in lower case, with colons.
	MAC     string `json:"mac,omitempty"`
	Network string `json:"network,omitempty"`
	// Source is libvirt, proxmox or attach.
	Source string `json:"source,omitempty"`
	State  State  `json:"state"`
	Reason string `json:"reason,omitempty"`
}

// Name is the NIC's address in the cluster.
func (n NIC) Name() string {
	return n.MAC + "@" + n.Network
}

// Refuse makes the NIC unserved.
func (n *NIC) Refuse(format string, args ...any) {
	n.State, n.Reason = Unserved, fmt.Sprintf(format, args...)
}

// Folders are the places of the files that name NICs.
type Folders struct {
	Libvirt, Proxmox string
	// Run is the gateway's own. It must be empty after a reboot, because its files have indexes of devices.
	Run string
}

// DefaultFolders are those of a real hypervisor.
var DefaultFolders = Folders{Libvirt: "/run/libvirt/qemu", Proxmox: "/etc/pve/nodes", Run: "/run/metad-gateway"}

// Discovery remembers files that it has read. It is not safe for concurrent use.
type Discovery struct {
	networks []config.Network
	libvirt  libvirt
	proxmox  proxmox
	attached attachments
	holders  holders
}

// New writes nothing.
func New(networks []config.Network, folders Folders) *Discovery {
	return &Discovery{networks: networks, libvirt: libvirt{folder: folders.Libvirt}, proxmox: proxmox{folder: folders.Proxmox},
		attached: attachments{folder: attachmentFolder(folders.Run)}, holders: loadHolders(folders.Run)}
}

// Find lists the NICs of all running VMs. No two served ones have the same name.
func (d *Discovery) Find(t *topology.Topology, now time.Time) []NIC {
	byTap, withoutTap := d.libvirt.read()
	d.proxmox.forgetAllBut(t)
	d.attached.read()
	var nics []NIC
	for _, link := range t.Links {
		place := t.PlaceOf(link)
		nic := NIC{Index: link.Index, Tap: link.Name, Network: place.Network(d.networks), State: Served}
		switch {
		case d.attached.identify(&nic, d.networks):
		case identifyByLibvirt(&nic, link, byTap[link.Name]):
		case d.proxmox.identify(&nic, place, now):
		case d.attached.explainRename(&nic):
			nics = append(nics, nic)
			continue
		case link.Kind == "tuntap" && nic.Network != "":
			nic.Refuse("neither libvirt nor Proxmox names this tap; for another hypervisor, use `metad-gateway attach`")
		default:
			continue
		}
		if nic.Network == "" {
			explainPlace(&nic, link, place)
		}
		nics = append(nics, nic)
	}
	d.holders.refuseDuplicates(nics)
	return append(nics, withoutTap...)
}

// Save keeps the last decisions of Find for the next process, and drops the attachments of devices that are gone.
func (d *Discovery) Save() error {
	return cmp.Or(d.holders.save(), d.attached.prune())
}

func explainPlace(nic *NIC, link topology.Link, place topology.Place) {
	switch {
	case link.Kind == "macvtap":
		nic.Refuse("a macvtap NIC can't be served; put it on a Linux bridge")
	case place.Bridge.Kind == "openvswitch":
		nic.Refuse("it is on Open vSwitch; put it on a Linux bridge")
	case place.Bridge.Kind != "bridge":
		nic.Refuse("it is on no bridge")
	case place.Bridge.VLANAware && place.VLAN == 0:
		nic.State, nic.Reason = Ignored, fmt.Sprintf("%s takes only tagged frames from it", place.Bridge.Name)
	default:
		nic.State, nic.Reason = Ignored, fmt.Sprintf("the gateway has no network on %s", place)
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
