package discovery

import (
	"cmp"
	"encoding/xml"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/topology"
)

// libvirt reads the status files of running domains. Unlike libvirt's socket, they are there while its daemon is
// stopped or busy, and reading them gives the gateway no power over the VMs. libvirt writes one before the VM's
// processors start, also in a migration, and after each change of a device.
type libvirt struct {
	domains files[domain]
	// The devices as they were before the files were read. So an old file never matches a later device that reuses a tap's
	// name.
	devices *topology.Topology
}

type domain struct {
	PID        int               `xml:"pid,attr"`
	Name       string            `xml:"domain>name"`
	Interfaces []domainInterface `xml:"domain>devices>interface"`
	UUID       string            `xml:"domain>uuid"`
	Metadata   struct {
		Tags []string `xml:"urn:metad tags"`
	} `xml:"domain>metadata"`
	Disks []domainDisk `xml:"domain>devices>disk"`
	// If it is set, the guest sees it in place of UUID.
	HardwareUUID string `xml:"domain>hwuuid"`
	SMBIOS       struct {
		Mode string `xml:"mode,attr"`
	} `xml:"domain>os>smbios"`
	System        []sysinfoEntry `xml:"domain>sysinfo>system>entry"`
	Chassis       []sysinfoEntry `xml:"domain>sysinfo>chassis>entry"`
	KernelOptions string         `xml:"domain>os>cmdline"`
	QEMUArguments []struct {
		Value string `xml:"value,attr"`
	} `xml:"domain>commandline>arg"`
}

type domainDisk struct {
	Kind   string `xml:"device,attr"`
	Source *struct {
		File   string `xml:"file,attr"`
		Device string `xml:"dev,attr"`
		Name   string `xml:"name,attr"`
		Volume string `xml:"volume,attr"`
	} `xml:"source"`
}

// source is empty for a drive without a medium.
func (d domainDisk) source() string {
	if d.Source == nil {
		return ""
	}
	return cmp.Or(d.Source.File, d.Source.Device, d.Source.Name, d.Source.Volume)
}

type sysinfoEntry struct {
	Name  string `xml:"name,attr"`
	Value string `xml:",chardata"`
}

func (d domain) smbios() SMBIOS {
	s := SMBIOS{IsKnown: d.SMBIOS.Mode != "host", NoCloud: noCloudOption.MatchString(d.KernelOptions)}
	if d.SMBIOS.Mode == "sysinfo" {
		for _, entry := range d.System {
			s.set(entry.Name, entry.Value)
		}
		for _, entry := range d.Chassis {
			if entry.Name == "asset" {
				s.AssetTag = strings.TrimSpace(entry.Value)
			}
		}
	}
	for _, argument := range d.QEMUArguments {
		s.IsKnown = s.IsKnown && !strings.HasSuffix(argument.Value, "-smbios")
	}
	s.set("uuid", cmp.Or(d.HardwareUUID, d.UUID))
	return s
}

// proof returns a fingerprint that is valid only on this machine, because another machine may have a copy of the domain.
// The first disk distinguishes the domain from a later domain with the same UUID.
func (d domain) proof() string {
	storage := d.Name
	if i := slices.IndexFunc(d.Disks, func(disk domainDisk) bool { return disk.Source != nil }); i >= 0 {
		storage = d.Disks[i].source()
	}
	return proofOf("libvirt", machineName, d.UUID, storage)
}

var machineName, _ = os.Hostname()

type domainInterface struct {
	Type string `xml:"type,attr"`
	// An interface of the type `network` has its real type here.
	Actual struct {
		Type string `xml:"type,attr"`
	} `xml:"actual"`
	MAC struct {
		Address string `xml:"address,attr"`
	} `xml:"mac"`
	Target struct {
		Device  string `xml:"dev,attr"`
		Managed string `xml:"managed,attr"`
	} `xml:"target"`
}

// domainNIC is a NIC as a domain's status file describes it.
type domainNIC struct {
	vm, proof, tags, mac string
	smbios               SMBIOS
	drive                Drive
	// Whether libvirt has created the tap. The tap then has the NIC's MAC address, with another first byte.
	isManaged bool
}

func parseDomain(text []byte) (d domain, err error) {
	if err := xml.Unmarshal(text, &d); err != nil {
		return domain{}, err
	}
	return d, nil
}

// nics returns the NICs of the running domains, by the index of their tap. It also returns those that have no usable tap.
func (l libvirt) nics() (byTap map[int][]domainNIC, withoutTap []NIC) {
	byTap = map[int][]domainNIC{}
	for _, name := range slices.Sorted(maps.Keys(l.domains)) {
		file := l.domains[name]
		if file.err != nil && file.value.Name == "" {
			nic := NIC{VM: strings.TrimSuffix(name, ".xml"), Source: "libvirt"}
			nic.MarkUnserved("can't read libvirt's status file: %v", file.err)
			withoutTap = append(withoutTap, nic)
		}
		// The file of a VM that has died remains until libvirt's daemon notices, and a new VM can get its tap's name.
		if file.value.PID <= 0 || errors.Is(unix.Kill(file.value.PID, 0), unix.ESRCH) {
			continue
		}
		tags := strings.Join(file.value.Metadata.Tags, " ")
		for _, i := range file.value.Interfaces {
			kind := i.Type
			if i.Actual.Type != "" {
				kind = i.Actual.Type
			}
			if i.Target.Device != "" && kind != "vhostuser" {
				tap, _ := l.devices.ByName(i.Target.Device)
				byTap[tap.Index] = append(byTap[tap.Index], domainNIC{file.value.Name, file.value.proof(), tags, i.MAC.Address, file.value.smbios(), file.value.drive(), i.Target.Managed != "no"})
				continue
			}
			nic := NIC{VM: file.value.Name, Source: "libvirt"}
			nic.MAC, _ = ParseMAC(i.MAC.Address)
			nic.MarkUnserved("a NIC of the type %s has no tap, so the gateway cannot serve it", kind)
			withoutTap = append(withoutTap, nic)
		}
	}
	return byTap, withoutTap
}

// identifyByLibvirt fills in the NIC from the domain that lists its tap. It returns false if no domain does.
func identifyByLibvirt(nic *NIC, link topology.Link, candidates []domainNIC) bool {
	if len(candidates) == 0 {
		return false
	}
	nic.Source = "libvirt"
	if len(candidates) > 1 {
		nic.MarkUnserved("the libvirt domains %s and %s both list this tap, so its owner is ambiguous", candidates[0].vm, candidates[1].vm)
		return true
	}
	mac, err := ParseMAC(candidates[0].mac)
	nic.VM, nic.MAC, nic.SMBIOS, nic.Drive = candidates[0].vm, mac, candidates[0].smbios, candidates[0].drive
	// libvirt gives no two domains the same name.
	nic.VMKey, nic.Proof, nic.Tags = "libvirt/"+nic.VM, candidates[0].proof, candidates[0].tags
	if err != nil {
		nic.MarkUnserved("%v", err)
	} else if candidates[0].isManaged && !strings.HasSuffix(link.MAC, mac[2:]) {
		nic.MarkUnserved("libvirt did not create this tap for this NIC: the tap's MAC address %s does not match the NIC's", link.MAC)
	}
	return true
}
