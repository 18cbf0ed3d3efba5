package discovery

import (
	"cmp"
	"crypto/sha256"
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

// VM is a VM as one file of the hypervisor describes it.
type VM struct {
	// Key and Proof are those of its NICs.
	Key, Name, Proof string
	// These include the values in its snapshots and pending changes.
	UUIDs, MACs []string
	// IsTransient marks a domain of libvirt that has run without a definition. Inventory clears it while the domain runs.
	IsTransient bool
}

// proofOf computes a fingerprint. It returns "" if a fact is missing.
func proofOf(facts ...string) string {
	if slices.Contains(facts, "") {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(strings.Join(facts, "\x00"))))
}

type vmParser func(path string, text []byte) (VM, error)

// list returns the VMs of libvirt on this machine, and those of one node of Proxmox, or with "" of all its nodes. With an error,
// it returns the VMs that it could read. It blocks while a file system hangs.
func (f Folders) list(proxmoxNode string) (vms []VM, failure error) {
	isRead := map[string]bool{}
	var unread string
	// A migration or a rename can move a file into a folder that is already listed. So the last pass must find nothing new.
	for pass := range maxInventoryPasses {
		files := map[string]vmParser{}
		failure = cmp.Or(failure, f.listLibvirt(files), f.listProxmox(files, proxmoxNode))
		maps.DeleteFunc(files, func(path string, _ vmParser) bool { return isRead[path] })
		if len(files) == 0 && pass > 0 {
			return vms, failure
		}
		for _, path := range slices.Sorted(maps.Keys(files)) {
			text, err := background.ReadFile(path)
			if unread = path; errors.Is(err, fs.ErrNotExist) {
				continue
			}
			isRead[path] = true
			if err != nil {
				failure = cmp.Or(failure, err)
			} else if vm, err := files[path](path, text); err != nil {
				failure = cmp.Or(failure, fmt.Errorf("%s: %w", path, err))
			} else {
				vms = append(vms, vm)
			}
		}
	}
	return vms, cmp.Or(failure, fmt.Errorf("VM definitions such as %s keep appearing or vanishing while they are being listed; try again", unread))
}

// listFolder adds the files with the suffix.
func listFolder(files map[string]vmParser, folder, suffix string, parse vmParser) error {
	entries, err := os.ReadDir(folder)
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), suffix) {
			files[filepath.Join(folder, entry.Name())] = parse
		}
	}
	return err
}

func (f Folders) listLibvirt(files map[string]vmParser) error {
	// A transient domain has only a status file. Inventory drops those that have a definition too.
	runErr := listFolder(files, f.Libvirt, ".xml", func(_ string, text []byte) (VM, error) { return vmOfDomain(text, true) })
	if runErr != nil && !errors.Is(runErr, fs.ErrNotExist) {
		return runErr
	}
	// A status file is a definition inside one more element.
	err := listFolder(files, f.LibvirtDefinitions, ".xml", func(_ string, text []byte) (VM, error) {
		return vmOfDomain(fmt.Appendf(nil, "<domstatus>%s</domstatus>", text), false)
	})
	if err == nil || runErr != nil && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("can't read libvirt's definitions: %w", err)
}

func vmOfDomain(text []byte, isStatus bool) (VM, error) {
	d, err := parseDomain(text)
	if err == nil && d.Name == "" {
		err = errors.New("the file does not describe a libvirt domain")
	}
	vm := VM{Key: "libvirt/" + d.Name, Name: d.Name, Proof: d.proof(), UUIDs: appendNew(nil, d.smbios().UUID), IsTransient: isStatus}
	for _, i := range d.Interfaces {
		mac, _ := ParseMAC(i.MAC.Address)
		vm.MACs = appendNew(vm.MACs, mac)
	}
	return vm, err
}

func appendNew(list []string, text string) []string {
	if text == "" || slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

func (f Folders) listProxmox(files map[string]vmParser, only string) error {
	// The mount point, /etc/pve, exists even while pve-cluster is down.
	if _, err := os.Lstat(filepath.Dir(f.Proxmox)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	nodes, err := os.ReadDir(f.Proxmox)
	if err == nil && len(nodes) == 0 {
		err = fmt.Errorf("%s is empty", f.Proxmox)
	}
	if err != nil {
		return fmt.Errorf("can't list the nodes of the Proxmox cluster: %w; check that pve-cluster runs", err)
	}
	for _, node := range nodes {
		if only != "" && node.Name() != only {
			continue
		}
		err := listFolder(files, filepath.Join(f.Proxmox, node.Name(), "qemu-server"), ".conf", vmOfProxmox)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return err
		}
	}
	return nil
}

// vmOfProxmox reads all sections, because a rollback to a snapshot brings its UUID back.
func vmOfProxmox(path string, text []byte) (VM, error) {
	id := strings.TrimSuffix(filepath.Base(path), ".conf")
	present := parseProxmoxConfig(string(text), id, "net0")
	vm := VM{Key: "proxmox/" + id, Name: present.vm, Proof: present.proof}
	// A file is empty between its creation and its first write.
	isUnfinished := len(text) == 0
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		var nic proxmoxNIC
		switch value = strings.TrimSpace(value); strings.TrimRight(name, "0123456789") {
		case "lock":
			isUnfinished = isUnfinished || value == "create" || value == "clone"
		case "smbios":
			nic.setSMBIOS(value)
		case "net":
			nic.setOptions(value)
		}
		vm.UUIDs, vm.MACs = appendNew(vm.UUIDs, nic.smbios.UUID), appendNew(vm.MACs, nic.mac)
	}
	if isUnfinished && vm.UUIDs == nil {
		return vm, errors.New("the VM is being created or restored, and has no UUID yet; try again when that has finished")
	}
	return vm, nil
}
