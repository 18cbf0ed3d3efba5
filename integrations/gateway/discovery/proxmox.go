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

// Proxmox changes a NIC first, and its configuration afterwards. So the file of a new or moved tap is read each time,
// for this long. Later it is read at this interval, because each read is a request to Proxmox's cluster file system.
const proxmoxSettleTime = 10 * time.Second

// A VM's NIC is tapIDiN, and a container's is vethIDiN.
var proxmoxPort = regexp.MustCompile(`^(tap|veth)(\d+)i(\d+)$`)

var proxmoxBase64 = regexp.MustCompile(`(?i)^base64=(1|on|yes|true)$`)

// proxmox has the taps by their indexes.
type proxmox map[int]proxmoxTap

type proxmoxTap struct {
	name, place       string
	changedAt, readAt time.Time
	nic               proxmoxNIC
	err               error
}

type proxmoxNIC struct {
	vm, mac, bridge string
	tag             int
	smbios          SMBIOS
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
		if place := t.PlaceOf(link).String(); tap.changedAt.IsZero() || tap.place != place {
			tap.place, tap.changedAt = place, now
		}
		if tap.err != nil || now.Sub(tap.changedAt) < proxmoxSettleTime || now.Sub(tap.readAt) >= proxmoxSettleTime {
			// A tap is still the same NIC while /etc/pve is away, as during a restart of pve-cluster.
			if found, err := readProxmoxNIC(folder, parts[2], parts[3]); err == nil || tap.nic.mac == "" {
				tap.nic, tap.err = found, err
			}
			tap.readAt = now
		}
		current[link.Index] = tap
	}
	return current
}

// identify is false for a tap whose file has not been read yet.
func (known proxmox) identify(nic *NIC, place topology.Place) bool {
	parts := proxmoxPort.FindStringSubmatch(nic.Tap)
	if parts == nil {
		return false
	}
	nic.Source, nic.VM = "proxmox", parts[2]
	if parts[1] == "veth" {
		nic.State, nic.Reason = Ignored, "it belongs to a container; `metad-gateway attach` can serve it"
		return true
	}
	tap := known[nic.Index]
	if tap.name != nic.Tap {
		return false
	}
	if tap.err != nil {
		nic.Refuse("%v", tap.err)
		return true
	}
	nic.VM, nic.MAC, nic.SMBIOS = tap.nic.vm, tap.nic.mac, tap.nic.smbios
	// On its way to a VLAN, a port is in the bridge's default VLAN for a moment.
	if !place.Is(tap.nic.bridge, tap.nic.tag) {
		nic.Refuse("it is on %s, but Proxmox has it on %s", place, config.Network{Bridge: tap.nic.bridge, VLAN: tap.nic.tag}.Place())
	}
	return true
}

// readProxmoxNIC looks in the folders of all nodes: during a migration, the file is still in that of the other one.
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
	nic := proxmoxNIC{vm: id, smbios: SMBIOS{IsKnown: true}}
	for line := range strings.Lines(text) {
		// Snapshots and pending changes follow in sections.
		if strings.HasPrefix(line, "[") {
			break
		}
		switch name, value, _ := strings.Cut(line, ":"); name {
		case "name":
			nic.vm = strings.TrimSpace(value)
		case "smbios1":
			nic.setSMBIOS(strings.TrimSpace(value))
		case "args":
			nic.smbios.IsKnown = !strings.Contains(value, "-smbios")
			nic.smbios.NoCloud = nic.smbios.NoCloud || noCloudOption.MatchString(value)
		case key:
			nic.setOptions(strings.TrimSpace(value))
		}
	}
	if nic.mac == "" {
		return proxmoxNIC{}, fmt.Errorf("VM %s has no %s with a MAC address", id, key)
	}
	return nic, nil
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
