package discovery

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/topology"
)

// Proxmox changes a NIC first, and its configuration afterwards. So the file of a new or moved tap is read each time,
// for this long. Later it is read at this interval, because each read is a request to Proxmox's cluster file system.
const proxmoxSettleTime = 10 * time.Second

// A VM's NIC is tapIDiN, and a container's is vethIDiN.
var proxmoxPort = regexp.MustCompile(`^(tap|veth)(\d+)i(\d+)$`)

var proxmoxBase64 = regexp.MustCompile(`(?i)^base64=(1|on|yes|true)$`)

type proxmox struct {
	folder string
	taps   map[int]*proxmoxTap
}

type proxmoxTap struct {
	where             string
	changedAt, readAt time.Time
	nic               proxmoxNIC
	err               error
}

type proxmoxNIC struct {
	vm, mac, bridge string
	tag             int
	smbios          SMBIOS
}

func (p *proxmox) forgetAllBut(t *topology.Topology) {
	if p.taps == nil {
		p.taps = map[int]*proxmoxTap{}
	}
	maps.DeleteFunc(p.taps, func(index int, _ *proxmoxTap) bool {
		_, exists := t.ByIndex(index)
		return !exists
	})
}

func (p *proxmox) identify(nic *NIC, place topology.Place, now time.Time) bool {
	parts := proxmoxPort.FindStringSubmatch(nic.Tap)
	if parts == nil {
		return false
	}
	nic.Source, nic.VM = "proxmox", parts[2]
	if parts[1] == "veth" {
		nic.State, nic.Reason = Ignored, "it belongs to a container; `metad-gateway attach` can serve it"
		return true
	}
	tap, where := p.taps[nic.Index], nic.Tap+" "+place.String()
	if tap == nil || tap.where != where {
		tap = &proxmoxTap{where: where, changedAt: now}
		p.taps[nic.Index] = tap
	}
	if tap.err != nil || now.Sub(tap.changedAt) < proxmoxSettleTime || now.Sub(tap.readAt) >= proxmoxSettleTime {
		// A tap is still the same NIC while /etc/pve is away, as during a restart of pve-cluster.
		if found, err := p.read(parts[2], parts[3]); err == nil || tap.nic.mac == "" {
			tap.nic, tap.err = found, err
		}
		tap.readAt = now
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

// read looks in the folders of all nodes: during a migration, the file is still in that of the other one.
func (p *proxmox) read(id, number string) (proxmoxNIC, error) {
	nodes, err := os.ReadDir(p.folder)
	if err != nil {
		return proxmoxNIC{}, fmt.Errorf("can't read Proxmox's configuration: %w", err)
	}
	for _, node := range nodes {
		text, err := os.ReadFile(filepath.Join(p.folder, node.Name(), "qemu-server", id+".conf"))
		if err == nil {
			return parseProxmoxNIC(string(text), id, "net"+number)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return proxmoxNIC{}, fmt.Errorf("can't read Proxmox's configuration: %w", err)
		}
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
