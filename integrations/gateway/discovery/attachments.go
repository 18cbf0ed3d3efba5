package discovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/topology"
)

// Attachment is an operator's statement that a tap is a NIC. Its file is named for the device's index, so it outlives
// the gateway, and never passes to a later device with the tap's name.
type Attachment struct {
	Tap string `json:"tap"`
	MAC string `json:"mac"`
	VM  string `json:"vm,omitempty"`
	// If it is empty, the tap's bridge decides.
	Network string `json:"network,omitempty"`
}

func attachmentFolder(runFolder string) string {
	return filepath.Join(runFolder, "attached")
}

func attachmentFile(index int) string {
	return fmt.Sprintf("%d.json", index)
}

// Attach works whether or not the gateway runs. It replaces an earlier attachment of the device.
func Attach(runFolder string, index int, attachment Attachment) error {
	return writeJSON(filepath.Join(attachmentFolder(runFolder), attachmentFile(index)), attachment)
}

// Detach returns fs.ErrNotExist if the device was not attached.
func Detach(runFolder string, index int) error {
	return os.Remove(filepath.Join(attachmentFolder(runFolder), attachmentFile(index)))
}

type attachments struct {
	folder string
	files  files[Attachment]
	// The files for which identify has seen no device since the last read.
	unused map[string]bool
}

func (a *attachments) read() {
	a.files = a.files.refresh(a.folder, ".json", func(text []byte) (attachment Attachment, err error) {
		if err = json.Unmarshal(text, &attachment); err == nil {
			attachment.MAC, err = ParseMAC(attachment.MAC)
		}
		if err != nil {
			return Attachment{}, err
		}
		return attachment, nil
	})
	a.unused = make(map[string]bool, len(a.files))
	for name := range a.files {
		a.unused[name] = true
	}
}

func (a *attachments) identify(nic *NIC, networks []config.Network) bool {
	name := attachmentFile(nic.Index)
	attachment := a.files[name].value
	// A device that comes from another namespace can bring a used index with it.
	if attachment.Tap != nic.Tap {
		return false
	}
	delete(a.unused, name)
	nic.Source, nic.VM, nic.MAC = "attach", attachment.VM, attachment.MAC
	switch {
	case attachment.Network == "" || attachment.Network == nic.Network:
	case nic.Network != "":
		nic.Refuse("it is attached to %s, but its bridge is in %s", attachment.Network, nic.Network)
	default:
		nic.Network = attachment.Network
		if !slices.ContainsFunc(networks, func(n config.Network) bool { return n.Name == nic.Network }) {
			nic.Refuse("the gateway has no network %s", nic.Network)
		}
	}
	return true
}

// explainRename names a device that has the index of an attachment, but another name.
func (a *attachments) explainRename(nic *NIC) bool {
	before := a.files[attachmentFile(nic.Index)].value.Tap
	if before != "" {
		nic.Refuse("it was attached as %s; after a rename, run `metad-gateway attach` again", before)
	}
	return before != ""
}

// prune asks the kernel again, because a tap can be made and attached after the topology was read.
func (a *attachments) prune() error {
	if len(a.unused) == 0 {
		return nil
	}
	t, err := topology.Read()
	if err != nil {
		return err
	}
	for _, link := range t.Links {
		delete(a.unused, attachmentFile(link.Index))
	}
	for name := range a.unused {
		if err := os.Remove(filepath.Join(a.folder, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Forget removes all attachments, and the record of which device has which name.
func Forget(runFolder string) error {
	return errors.Join(os.RemoveAll(attachmentFolder(runFolder)), os.RemoveAll(filepath.Join(runFolder, holdersFile)))
}
