package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// This file sends the inventory: all VMs of the hypervisor, running or stopped. A node requests it by putting an id into its
// probe responses, and relies on the list being read after the node chose that id.

// The maximum number of UUIDs that a node accepts.
const maxInventory = 100_000

// The largest report or inventory that a node accepts.
const maxListBytes = 4 << 20

// ListedVM is a VM in the hypervisor's files. See discovery.VM.
type ListedVM struct {
	Key, Name, Proof string
	UUIDs, MACs      []string
	IsTransient      bool
}

func (vm ListedVM) row() object {
	return object{"name": truncateName(vm.Name), "proof": vm.Proof, "transient": vm.IsTransient,
		"uuids": mapSlice(firstN(vm.UUIDs, maxFacts), truncateName), "macs": mapSlice(firstN(vm.MACs, maxFacts), truncateName)}
}

// marshalWithin leaves the optional member out if the document would be too large for a node.
func marshalWithin(document object, optional string) []byte {
	body, _ := json.Marshal(document)
	if len(body) > maxListBytes {
		delete(document, optional)
		body, _ = json.Marshal(document)
	}
	return body
}

var errInventoryHangs = errors.New("timed out reading the hypervisor's VM definitions; the file system may be hung")

// inventory is the prepared reply to a node's inventory request with this id.
type inventory struct {
	id      string
	request *request
}

// SetInventory sets the function that lists the VMs. That function must fail if it cannot list all VMs, and may block forever.
// Call SetInventory before Run. Otherwise the relay sends no inventory.
func (r *Relay) SetInventory(list func() ([]ListedVM, error)) {
	r.listVMs, r.listing = list, make(chan struct{}, 1)
}

// sendInventory sends the inventory in the background. If that fails, the node repeats the id, and receives the same inventory.
func (r *Relay) sendInventory(ctx context.Context, n *node, id string) {
	if !n.isSendingInventory.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer n.isSendingInventory.Store(false)
		if n.inventory.id != id {
			n.inventory = r.newInventory(id)
		}
		if resp, err := n.exchange(context.WithoutCancel(ctx), n.inventory.request, &r.limits, nil); err == nil {
			resp.close()
		}
	}()
}

func (r *Relay) newInventory(id string) inventory {
	vms, err := r.listInTime()
	uuids := []string{}
	for _, vm := range vms {
		uuids = append(uuids, vm.UUIDs...)
	}
	slices.Sort(uuids)
	if uuids = slices.Compact(uuids); max(len(uuids), len(vms)) > maxInventory {
		err = fmt.Errorf("the hypervisor has more than %d VMs or VM UUIDs", maxInventory)
	}
	body := object{"id": id, "run": r.runID, "uuids": firstN(uuids, maxInventory), "vms": mapSlice(vms, ListedVM.row), "problem": ""}
	if err != nil {
		body["problem"] = truncateReason(err.Error())
	}
	post := newRequest(http.MethodPost, "/")
	post.header.Set(queryHeader, "inventory")
	post.body = marshalWithin(body, "vms")
	return inventory{id, post}
}

// listInTime lists the VMs within inventoryTimeout. It starts a read only after the previous read has finished, so a hung file
// system blocks only one thread.
func (r *Relay) listInTime() ([]ListedVM, error) {
	timeout := time.After(r.limits.inventoryTimeout)
	select {
	case r.listing <- struct{}{}:
	case <-timeout:
		return nil, errInventoryHangs
	}
	var vms []ListedVM
	done := make(chan error, 1)
	go func() {
		defer func() { <-r.listing }()
		var err error
		vms, err = r.listVMs()
		done <- err
	}()
	select {
	case err := <-done:
		return vms, err
	case <-timeout:
		return nil, errInventoryHangs
	}
}
