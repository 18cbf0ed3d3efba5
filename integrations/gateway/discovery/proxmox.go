package discovery

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"metad/integrations/gateway/background"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/topology"
)

// This file identifies the taps of Proxmox VE. A tap's name has the id of its VM, and that VM's configuration file has the MAC
// address.

// Proxmox changes a NIC first, and the VM's configuration file afterwards. So after a tap appears or moves, each refresh reads
// its file, for this long. Later the file is read only once in this interval, because each read is a request to Proxmox's
// cluster file system.
const proxmoxSettleTime = 10 * time.Second

// A VM's NIC is tapIDiN, and a container's is vethIDiN.
var proxmoxPort = regexp.MustCompile(`^(tap|veth)(\d+)i(\d+)$`)

var proxmoxBase64 = regexp.MustCompile(`(?i)^base64=(1|on|yes|true)$`)

// proxmox holds what Proxmox's files say about each tap, by the tap's index.
type proxmox map[int]proxmoxTap

type proxmoxTap struct {
	name, segment     string
	changedAt, readAt time.Time
	nic               proxmoxNIC
	err               error
}

type proxmoxNIC struct {
	vm, proof, tags, mac, bridge string
	tag                          int
	smbios                       SMBIOS
	drive                        Drive
}

// refresh returns a new map, and leaves the known one unchanged.
func (known proxmox) refresh(folder string, t *topology.Topology, now time.Time) proxmox {
	current := proxmox{}
	for _, link := range t.Links {
		parts := proxmoxPort.FindStringSubmatch(link.Name)
		if parts == nil || parts[1] == "veth" {
			continue
		}
		tap := known[link.Index]
		if tap.name != link.Name {
			tap = proxmoxTap{name: link.Name}
		}
		if segment := t.SegmentOf(link).String(); tap.changedAt.IsZero() || tap.segment != segment {
			tap.segment, tap.changedAt = segment, now
		}
		if tap.err != nil || now.Sub(tap.changedAt) < proxmoxSettleTime || now.Sub(tap.readAt) >= proxmoxSettleTime {
			// Keep the known NIC if the read fails: /etc/pve is unavailable during a restart of pve-cluster.
			if found, err := readProxmoxNIC(folder, parts[2], parts[3]); err == nil || tap.nic.mac == "" {
				tap.nic, tap.err = found, err
			}
			tap.readAt = now
		}
		current[link.Index] = tap
	}
	return current
}

// identify fills in the NIC from Proxmox's files. It returns false if the device is not Proxmox's, or its file is not read
// yet.
func (known proxmox) identify(nic *NIC, segment topology.Segment) bool {
	parts := proxmoxPort.FindStringSubmatch(nic.Tap)
	if parts == nil {
		return false
	}
	nic.Source, nic.VM = "proxmox", parts[2]
	if parts[1] == "veth" {
		nic.State, nic.Reason = Ignored, "this NIC belongs to a container; `metad-gateway attach` can serve it"
		return true
	}
	tap := known[nic.Index]
	if tap.name != nic.Tap {
		return false
	}
	if tap.err != nil {
		nic.MarkUnserved("%v", tap.err)
		return true
	}
	nic.VM, nic.MAC, nic.SMBIOS, nic.Drive = tap.nic.vm, tap.nic.mac, tap.nic.smbios, tap.nic.drive
	nic.VMKey, nic.Proof, nic.Tags = "proxmox/"+parts[2], tap.nic.proof, tap.nic.tags
	// While Proxmox moves a port into a VLAN, the port is briefly in the bridge's default VLAN. It must not be served there.
	if !segment.Is(tap.nic.bridge, tap.nic.tag) {
		nic.MarkUnserved("the tap is on %s, but the VM's Proxmox configuration specifies %s", segment, config.Network{Bridge: tap.nic.bridge, VLAN: tap.nic.tag}.BridgeSpec())
	}
	return true
}

// readProxmoxNIC searches the folders of all Proxmox nodes: during a migration, the VM's file is still in the source node's
// folder.
func readProxmoxNIC(folder, id, number string) (proxmoxNIC, error) {
	nodes, failure := os.ReadDir(folder)
	for _, node := range nodes {
		text, err := background.ReadFile(filepath.Join(folder, node.Name(), "qemu-server", id+".conf"))
		if err == nil {
			return parseProxmoxNIC(string(text), id, "net"+number)
		}
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			failure = err
		}
	}
	if failure != nil {
		return proxmoxNIC{}, fmt.Errorf("can't read Proxmox's configuration: %w", failure)
	}
	return proxmoxNIC{}, fmt.Errorf("Proxmox has no VM %s", id)
}

func parseProxmoxNIC(text, id, key string) (proxmoxNIC, error) {
	nic := parseProxmoxConfig(text, id, key)
	if nic.mac == "" {
		return proxmoxNIC{}, fmt.Errorf("VM %s has no %s with a MAC address", id, key)
	}
	return nic, nil
}

func parseProxmoxConfig(text, id, key string) proxmoxNIC {
	nic := proxmoxNIC{vm: id, smbios: SMBIOS{IsKnown: true}}
	others := map[string]string{}
	for line := range strings.Lines(text) {
		// Snapshots and pending changes follow in sections.
		if strings.HasPrefix(line, "[") {
			break
		}
		switch name, value, _ := strings.Cut(line, ":"); name {
		case "name":
			nic.vm = strings.TrimSpace(value)
		case "vmgenid":
			// Proxmox reuses the ids of VMs, but each new VM gets a generation id of its own, which only root can set.
			nic.proof = proofOf("proxmox", id, uuidForm.FindString(strings.ToLower(strings.TrimSpace(value))))
		case "tags":
			nic.tags = strings.TrimSpace(value)
		case "smbios1":
			nic.setSMBIOS(strings.TrimSpace(value))
		case "args":
			nic.smbios.IsKnown = !strings.Contains(value, "-smbios")
			nic.smbios.NoCloud = nic.smbios.NoCloud || noCloudOption.MatchString(value)
		case key:
			nic.setOptions(strings.TrimSpace(value))
		default:
			others[name] = strings.TrimSpace(value)
		}
	}
	// With ds=nocloud, the guest may read a URL besides its drive.
	if nic.drive = driveOfProxmox(others); nic.drive != "" && nic.smbios.NoCloud {
		nic.drive = UnknownDrive
	}
	return nic
}

// setOptions reads a value such as virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=20. The first key is the NIC's model.
func (n *proxmoxNIC) setOptions(options string) {
	for option := range strings.SplitSeq(options, ",") {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "bridge":
			n.bridge = value
		case "tag":
			n.tag, _ = strconv.Atoi(value)
		default:
			if mac, err := ParseMAC(value); err == nil && strings.Contains(value, ":") {
				n.mac = mac
			}
		}
	}
}

// setSMBIOS reads a value such as uuid=…,base64=1,product=T3BlblN0YWNrIE5vdmE=. The UUID is never encoded.
func (n *proxmoxNIC) setSMBIOS(value string) {
	options := strings.Split(value, ",")
	isEncoded := slices.ContainsFunc(options, proxmoxBase64.MatchString)
	for _, option := range options {
		name, text, _ := strings.Cut(option, "=")
		if isEncoded && name != "uuid" {
			decoded, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
			text = string(decoded)
		}
		n.smbios.set(name, text)
	}
}
