package discovery

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"metad/integrations/internal/durable"
)

// The most transient domains that are remembered. The oldest are forgotten first.
const maxTransient = 10_000

// Inventory lists the hypervisor's VMs. A transient domain leaves no file when it stops, and would look deleted. So Inventory
// remembers such a domain, until it sees a definition of it.
type Inventory struct {
	Folders Folders
	// MemoryFile must survive a reboot.
	MemoryFile string
	mutex      sync.Mutex
}

// All lists the VMs of this machine, and of Proxmox's whole cluster. After an error, the list may be incomplete.
func (i *Inventory) All() ([]VM, error) {
	return i.withTransient(i.Folders.list(""))
}

// Local leaves out the other nodes of Proxmox.
func (i *Inventory) Local() ([]VM, error) {
	link, _ := os.Readlink(filepath.Join(filepath.Dir(i.Folders.Proxmox), "local"))
	_, node := filepath.Split(link)
	return i.withTransient(i.Folders.list(node))
}

func (i *Inventory) withTransient(listed []VM, failure error) (vms []VM, err error) {
	i.mutex.Lock()
	defer i.mutex.Unlock()
	var before, transient []VM
	text, err := os.ReadFile(i.MemoryFile)
	if err == nil {
		err = json.Unmarshal(text, &before)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return listed, fmt.Errorf("can't read the transient domains in %s: %w; if the file is corrupt, "+
			"first start the transient domains whose hosts `metadctl host prune` must keep, and then delete the file", i.MemoryFile, err)
	}
	// The name counts too: a VM that copies a UUID must not make us forget the original.
	idOf := func(vm VM) string { return fmt.Sprint(vm.Key, vm.UUIDs) }
	isListed := map[string]bool{}
	for _, vm := range listed {
		if !vm.IsTransient {
			vms, isListed[idOf(vm)] = append(vms, vm), true
		}
	}
	for _, vm := range slices.Concat(before, listed) {
		if vm.UUIDs != nil && !isListed[idOf(vm)] {
			transient, isListed[idOf(vm)] = append(transient, vm), true
		}
	}
	kept := transient[max(0, len(transient)-maxTransient):]
	if !slices.EqualFunc(before, kept, func(a, b VM) bool { return idOf(a) == idOf(b) }) {
		text, _ := json.Marshal(kept)
		failure = cmp.Or(failure, durable.ReplaceFile(i.MemoryFile, text))
	}
	// A domain that still has its status file exists beyond doubt, even if it has no served NIC.
	present := map[string]VM{}
	for _, vm := range listed {
		vm.IsTransient = false
		present[idOf(vm)] = vm
	}
	for i, vm := range transient {
		if running, ok := present[idOf(vm)]; ok {
			transient[i] = running
		}
	}
	return append(vms, transient...), failure
}
