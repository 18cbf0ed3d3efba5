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
	all     atomic.Pointer[[]relay.ListedVM]
	running []relay.VM
	changed chan struct{}
}

func watchStopped(ctx context.Context, inventory *discovery.Inventory) *stoppedVMs {
	s := &stoppedVMs{changed: make(chan struct{}, 1)}
	go func() {
		for ctx.Err() == nil {
			start := time.Now()
			if vms, err := forRelay(inventory.Local()); err == nil {
				s.all.Store(&vms)
			} else {
				s.all.Store(nil)
			}
			// While many VMs start, reading takes only a small part of the time.
			time.Sleep(min(20*time.Since(start), stoppedPause))
			select {
			case <-ctx.Done():
			case <-s.changed:
			case <-time.After(stoppedPause + stoppedPausePerVM*time.Duration(len(s.list()))):
			}
		}
	}()
	return s
}

func (s *stoppedVMs) list() []relay.ListedVM {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

// besides returns the VMs other than the running ones, or nil if not all could be read. Only one goroutine may call it.
func (s *stoppedVMs) besides(running []relay.VM) []relay.ListedVM {
	if !slices.Equal(running, s.running) && len(s.changed) == 0 {
		s.changed <- struct{}{}
	}
	s.running = running
	uuids := map[string]string{}
	for _, vm := range running {
		uuids[vm.Key] = vm.UUID
	}
	return slices.DeleteFunc(slices.Clone(s.list()), func(vm relay.ListedVM) bool {
		uuid, isRunning := uuids[vm.Key]
		// Another domain may have got the name of a transient one.
		return isRunning && (!vm.IsTransient || slices.Contains(vm.UUIDs, uuid))
	})
}

func forRelay(vms []discovery.VM, err error) ([]relay.ListedVM, error) {
	listed := make([]relay.ListedVM, len(vms))
	for i, vm := range vms {
		listed[i] = relay.ListedVM(vm)
	}
	return listed, err
}
