package discovery

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"metad/integrations/gateway/background"
)

// This file lists all VMs, running or stopped. `metadctl host prune` removes the enrolled host of a VM that is in no list, so
// any doubt is an error.

// How often Inventory lists the folders before it gives up.
const maxInventoryPasses = 5

// uuidParser returns the UUIDs in a file of one VM.
type uuidParser func(text []byte) ([]string, error)

// Inventory returns the UUIDs of all VMs of libvirt on this machine, and of Proxmox in its whole cluster. It blocks while a
// file system hangs.
func (f Folders) Inventory() ([]string, error) {
	var uuids []string
	isRead := map[string]bool{}
	var unread string
	// A migration or a rename can move a file into a folder that is already listed. So the last pass must find nothing new.
	for pass := range maxInventoryPasses {
		files := map[string]uuidParser{}
		if err := cmp.Or(f.listLibvirt(files), f.listProxmox(files)); err != nil {
			return nil, err
		}
		maps.DeleteFunc(files, func(path string, _ uuidParser) bool { return isRead[path] })
		if len(files) == 0 && pass > 0 {
			slices.Sort(uuids)
			return slices.DeleteFunc(slices.Compact(uuids), func(uuid string) bool { return uuid == "" }), nil
		}
		for path, parse := range files {
			unread = path
			text, err := background.ReadFile(path)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			} else if err != nil {
				return nil, err
			}
			found, err := parse(text)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
			uuids, isRead[path] = append(uuids, found...), true
		}
	}
	return nil, fmt.Errorf("files such as %s keep appearing or vanishing; try again", unread)
}

// listFolder adds the files with the suffix.
func listFolder(files map[string]uuidParser, folder, suffix string, parse uuidParser) error {
	entries, err := os.ReadDir(folder)
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), suffix) {
			files[filepath.Join(folder, entry.Name())] = parse
		}
	}
	return err
}

func (f Folders) listLibvirt(files map[string]uuidParser) error {
	// A transient domain has only a status file.
	runErr := listFolder(files, f.Libvirt, ".xml", uuidsOfDomain)
	if runErr != nil && !errors.Is(runErr, fs.ErrNotExist) {
		return runErr
	}
	// A status file is a definition inside one more element.
	err := listFolder(files, f.LibvirtDefinitions, ".xml", func(text []byte) ([]string, error) {
		return uuidsOfDomain(fmt.Appendf(nil, "<domstatus>%s</domstatus>", text))
	})
	if err == nil || runErr != nil && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("can't read libvirt's definitions: %w", err)
}

func uuidsOfDomain(text []byte) ([]string, error) {
	d, err := parseDomain(text)
	if err == nil && d.Name == "" {
		err = errors.New("describes no domain")
	}
	return []string{d.smbios().UUID}, err
}

func (f Folders) listProxmox(files map[string]uuidParser) error {
	// The mount point, /etc/pve, exists even while pve-cluster is down.
	if _, err := os.Lstat(filepath.Dir(f.Proxmox)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	nodes, err := os.ReadDir(f.Proxmox)
	if err == nil && len(nodes) == 0 {
		err = fmt.Errorf("%s is empty", f.Proxmox)
	}
	if err != nil {
		return fmt.Errorf("can't read Proxmox's nodes: %w; check that pve-cluster runs", err)
	}
	for _, node := range nodes {
		err := listFolder(files, filepath.Join(f.Proxmox, node.Name(), "qemu-server"), ".conf", uuidsOfProxmoxVM)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return err
		}
	}
	return nil
}

// uuidsOfProxmoxVM reads all sections, because a rollback to a snapshot brings its UUID back.
func uuidsOfProxmoxVM(text []byte) (uuids []string, err error) {
	// A file is empty between its creation and its first write.
	isUnfinished := len(text) == 0
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		switch value = strings.TrimSpace(value); name {
		case "lock":
			isUnfinished = isUnfinished || value == "create" || value == "clone"
		case "smbios1":
			var nic proxmoxNIC
			if nic.setSMBIOS(value); nic.smbios.UUID != "" {
				uuids = append(uuids, nic.smbios.UUID)
			}
		}
	}
	if isUnfinished && uuids == nil {
		return nil, errors.New("the VM is being created or restored, and has no UUID yet; try again when that has ended")
	}
	return uuids, nil
}
