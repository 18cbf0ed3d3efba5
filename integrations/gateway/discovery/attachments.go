package discovery

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/topology"
)

// Attachment records a call of `metad-gateway attach`: the operator states which NIC a tap belongs to. It is stored in a file,
// so it survives a restart of the gateway. The file is named for the device's index, so it never applies to a later tap of the
// same name.
type Attachment struct {
	Tap string `json:"tap"`
	MAC string `json:"mac"`
	VM  string `json:"vm,omitempty"`
	// If it is empty, the tap's bridge decides.
	Network string `json:"network,omitempty"`
	// ID is different for each call of Attach.
	ID string `json:"id,omitempty"`
}

func attachmentFolder(runFolder string) string {
	return filepath.Join(runFolder, "attached")
}

func attachmentFile(index int) string {
	return fmt.Sprintf("%d.json", index)
}

// Attach works whether or not the gateway runs. It replaces an earlier attachment of the device.
func Attach(runFolder string, index int, attachment Attachment) error {
	attachment.ID = rand.Text()
	return writeJSON(filepath.Join(attachmentFolder(runFolder), attachmentFile(index)), attachment)
}

// Detach returns fs.ErrNotExist if the device was not attached.
func Detach(runFolder string, index int) error {
	return os.Remove(filepath.Join(attachmentFolder(runFolder), attachmentFile(index)))
}

// attachments holds the parsed attachment files, by file name.
type attachments files[Attachment]

func parseAttachment(text []byte) (attachment Attachment, err error) {
	if err = json.Unmarshal(text, &attachment); err == nil {
		attachment.MAC, err = ParseMAC(attachment.MAC)
	}
	if err != nil {
		return Attachment{}, err
	}
	return attachment, nil
}

// identify fills in the NIC from the attachment of its tap. It returns false if there is none.
func (a attachments) identify(nic *NIC, t *topology.Topology, networks []config.Network) bool {
	attachment := a[attachmentFile(nic.Index)].value
	// Compare the name too: a device that moves in from another namespace can have the index of a deleted tap.
	if attachment.Tap != nic.Tap {
		return false
	}
	nic.Source, nic.VM, nic.MAC = "attach", attachment.VM, attachment.MAC
	switch {
	case attachment.Network == "" || attachment.Network == nic.Network:
	case nic.Network != "":
		nic.MarkUnserved("the tap was attached with --network %s, but its bridge belongs to the network %s", attachment.Network, nic.Network)
	default:
		nic.Network, nic.NeedsGroup = attachment.Network, true
		link, _ := t.ByIndex(nic.Index)
		if !slices.ContainsFunc(networks, func(n config.Network) bool { return n.Name == nic.Network }) {
			nic.MarkUnserved("the gateway has no network %s in its configuration file, and no network is assigned to this tap's bridge", nic.Network)
		} else if master, exists := t.ByIndex(link.Master); exists && master.Kind != "bridge" && master.Kind != "vrf" {
			nic.MarkUnserved("the gateway's nftables rules can't protect a tap on %s; put the tap on a Linux bridge, or on no bridge", master.Name)
		} else if link.Group != 0 && link.Group != topology.GuardedGroup {
			nic.MarkUnserved("the gateway's nftables rules can't protect a tap in the device group %d; run `ip link set %s group default`", link.Group, link.Name)
		}
	}
	return true
}

// explainRename marks the NIC as unserved if its device was attached under another name. It returns whether it did.
func (a attachments) explainRename(nic *NIC) bool {
	before := a[attachmentFile(nic.Index)].value.Tap
	if before != "" {
		nic.MarkUnserved("the tap was attached as %s and then renamed; run `metad-gateway attach` again", before)
	}
	return before != ""
}

// prune removes the files of devices that are gone. It queries the kernel again, because a tap can be created and attached
// after the topology was read.
func (a attachments) prune(folder string, t *topology.Topology) (err error) {
	unused := maps.Clone(a)
	keep := func() {
		for _, link := range t.Links {
			delete(unused, attachmentFile(link.Index))
		}
	}
	if keep(); len(unused) == 0 {
		return nil
	}
	if t, err = topology.Read(); err != nil {
		return err
	}
	keep()
	for name := range unused {
		if err := os.RemoveAll(filepath.Join(folder, name)); err != nil {
			return err
		}
	}
	return nil
}

// RemoveRunFiles removes all attachments, and the file that records which tap holds each NIC name.
func RemoveRunFiles(runFolder string) error {
	return errors.Join(os.RemoveAll(attachmentFolder(runFolder)), os.RemoveAll(filepath.Join(runFolder, holdersFile)))
}
