package gateway

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
)

// The files of all VMs are read when the running VMs change, and otherwise after this pause.
const (
	stoppedPause      = 5 * time.Second
	stoppedPausePerVM = 50 * time.Millisecond
)

// stoppedVMs keeps the list of this machine's VMs for the report. It reads in the background, because a file system may hang.
type stoppedVMs struct {
	all     atomic.Pointer[listing]
	running []relay.VM
	changed chan struct{}
}

// listing has the VMs that could be read. One that is being cloned or restored must not hide the others.
type listing struct {
	vms       []relay.ListedVM
	isPartial bool
}

func watchStopped(ctx context.Context, inventory *discovery.Inventory) *stoppedVMs {
	s := &stoppedVMs{changed: make(chan struct{}, 1)}
	s.all.Store(&listing{})
	go func() {
		for ctx.Err() == nil {
			start := time.Now()
			vms, err := forRelay(inventory.Local())
			s.all.Store(&listing{vms, err != nil})
			// While many VMs start, reading takes only a small part of the time.
			time.Sleep(min(20*time.Since(start), stoppedPause))
			select {
			case <-ctx.Done():
			case <-s.changed:
			case <-time.After(stoppedPause + stoppedPausePerVM*time.Duration(len(vms))):
			}
		}
	}()
	return s
}

// besides returns the VMs other than the running ones, or nil before the first listing. Only one goroutine may call it.
func (s *stoppedVMs) besides(running []relay.VM) (vms []relay.ListedVM, isPartial bool) {
	if !slices.Equal(running, s.running) && len(s.changed) == 0 {
		s.changed <- struct{}{}
	}
	s.running = running
	uuids := map[string]string{}
	for _, vm := range running {
		uuids[vm.Key] = vm.UUID
	}
	all := s.all.Load()
	return slices.DeleteFunc(slices.Clone(all.vms), func(vm relay.ListedVM) bool {
		uuid, isRunning := uuids[vm.Key]
		// Another domain may have got the name of a transient one.
		return isRunning && (!vm.IsTransient || slices.Contains(vm.UUIDs, uuid))
	}), all.isPartial
}

func forRelay(vms []discovery.VM, err error) ([]relay.ListedVM, error) {
	listed := make([]relay.ListedVM, len(vms))
	for i, vm := range vms {
		listed[i] = relay.ListedVM(vm)
	}
	return listed, err
}
