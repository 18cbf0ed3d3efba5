package gateway

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
	"time"

	"metad/integrations/gateway/discovery"
)

func TestARestoreDoesNotHideTheStoppedVMs(t *testing.T) {
	nodes := t.TempDir()
	folder := filepath.Join(nodes, "a", "qemu-server")
	if err := cmp.Or(os.MkdirAll(folder, 0o700),
		os.WriteFile(filepath.Join(folder, "101.conf"), []byte("lock: create\n"), 0o600),
		os.WriteFile(filepath.Join(folder, "102.conf"), []byte("name: web\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	stopped := watchStopped(t.Context(), &discovery.Inventory{Folders: discovery.Folders{Proxmox: nodes}})
	vms, isPartial := stopped.besides(nil)
	for start := time.Now(); vms == nil && time.Since(start) < time.Minute; vms, isPartial = stopped.besides(nil) {
		time.Sleep(time.Millisecond)
	}
	if len(vms) != 1 || vms[0].Name != "web" || !isPartial {
		t.Errorf("got %v, partial: %v", vms, isPartial)
	}
}
