package datapath

import (
	"runtime"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/nft"
	"metad/integrations/gateway/topology"
)

// test/e2e/gateway sends frames through the rules. These tests cover what it can't choose: the kernel's version.

// guardsInNamespace returns guards whose sockets are in one new network namespace.
func guardsInNamespace(t *testing.T) (first, second *Guard) {
	// Without an unlock, the thread ends with the test.
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip("needs root:", err)
	}
	open := func() *Guard {
		g, err := NewGuard()
		if err != nil {
			t.Skip(err)
		}
		t.Cleanup(func() { g.Close() })
		return g
	}
	return open(), open()
}

func expectSync(t *testing.T, g *Guard, wantRestored bool, exempt ...int) {
	t.Helper()
	if restored, err := g.Sync(topology.Exempt{Ports: exempt}); err != nil || restored != wantRestored || !g.State().Installed {
		t.Fatalf("restored: %v, %v, %+v", restored, err, g.State())
	}
}

func TestWithoutPersistTheGuardIsPutBack(t *testing.T) {
	g, other := guardsInNamespace(t)
	// No kernel knows this flag, so this one answers as an older one does to Persist.
	const unknownFlag = 1 << 30
	g.flags, other.flags = unknownFlag, unknownFlag
	many := make([]int, 5000)
	for i := range many {
		many[i] = i + 1
	}
	expectSync(t, g, false, many...)
	if !slices.Equal(slices.Sorted(slices.Values(other.Unguarded())), many) {
		t.Fatal("the kernel has other ports")
	}
	if g.State().WithstandsFlush {
		t.Fatal("the table would end with the process")
	}
	expectSync(t, other, false, 1)
	expectSync(t, g, false, 1)
	for _, damage := range []func(*nft.Batch){(*nft.Batch).DeleteTable, func(b *nft.Batch) { b.DeleteChain("forward") }} {
		batch := &nft.Batch{Table: guardTable}
		damage(batch)
		if err := other.conn.Commit(batch); err != nil {
			t.Fatal(err)
		}
		if g.State().Installed {
			t.Fatal("a damaged guard counts as installed")
		}
		expectSync(t, g, true, 1)
		expectSync(t, other, false, 1)
	}
}

func TestWithPersistNobodyElseChangesTheGuard(t *testing.T) {
	g, other := guardsInNamespace(t)
	expectSync(t, g, false)
	if !g.State().WithstandsFlush {
		t.Skip("needs Linux 6.9")
	}
	expectSync(t, other, false, 1)
	batch := &nft.Batch{Table: guardTable}
	batch.DeleteTable()
	if err := other.conn.Commit(batch); err != unix.EPERM {
		t.Fatalf("deleting the table: %v", err)
	}
	if err := other.Remove(); err != ErrRunning {
		t.Fatalf("removing the guard: %v", err)
	}
}
