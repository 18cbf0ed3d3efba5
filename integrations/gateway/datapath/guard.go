package datapath

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/nft"
	"metad/integrations/gateway/topology"
)

var (
	guardTable = nft.Table{Family: unix.NFPROTO_BRIDGE, Name: "metad-gateway"}
	// It protects the taps of topology.GuardedGroup that are on no bridge.
	routerTable = nft.Table{Family: unix.NFPROTO_INET, Name: "metad-gateway"}
	guardChains = map[nft.Table][]chain{guardTable: bridgeChains(), routerTable: routerChains()}
)

// The sets of topology.Foreign.
const (
	foreignSet = "foreign_ports"
	trunkSet   = "foreign_without_tag"
)

// Guard keeps the tables that drop frames to or from a metadata address. They outlive the process.
//
// It lists the ports that it leaves alone, not those that it guards. So a port that appears while no process runs is
// guarded, on every kernel: matching a bridge by name would need an optional module, and could not tell VLANs apart.
//
// Two processes may each have a Guard. Where tables can be owned, the first keeps it, and the other takes over later.
type Guard struct {
	conn  *nft.Conn
	flags uint32
	// The tables and ports that this Guard has written.
	written map[nft.Table]bool
	foreign topology.Foreign
}

// NewGuard changes nothing yet.
func NewGuard() (*Guard, error) {
	conn, err := nft.Dial()
	return &Guard{conn: conn, flags: nft.Owner | nft.Persist, written: map[nft.Table]bool{}}, err
}

// Close leaves the tables in place.
func (g *Guard) Close() error {
	return g.conn.Close()
}

// Sync makes the tables complete and current. It reports whether somebody had removed or emptied one.
func (g *Guard) Sync(foreign topology.Foreign) (restored bool, failure error) {
	for _, table := range []nft.Table{guardTable, routerTable} {
		wasRestored, err := g.sync(table, foreign)
		if errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EPERM) {
			// The other process, or a flush, came between the look and the change.
			wasRestored, err = g.sync(table, foreign)
		}
		if err != nil {
			return false, fmt.Errorf("can't install the guard's nftables tables %s: %w", table.Name, err)
		}
		restored = restored || wasRestored
	}
	return restored, nil
}

// isComplete is no equality: during an upgrade, two releases would replace each other's table without end.
func (g *Guard) isComplete(table nft.Table) bool {
	rules, err := g.conn.CountRules(table)
	for _, chain := range guardChains[table] {
		rules -= len(chain.rules)
	}
	return err == nil && rules >= 0
}

func (g *Guard) sync(table nft.Table, foreign topology.Foreign) (restored bool, err error) {
	ownership, err := g.conn.Ownership(table)
	if err != nil || ownership == nft.Theirs {
		return false, err
	}
	restored = g.written[table]
	if intact := ownership == nft.Ours || ownership == nft.Unowned && g.flags == 0 && restored && g.isComplete(table); !intact {
		return restored, g.replace(table, ownership != nft.Missing, foreign)
	}
	if table != guardTable || slices.Equal(foreign.Ports, g.foreign.Ports) && slices.Equal(foreign.Trunks, g.foreign.Trunks) {
		return false, nil
	}
	return false, g.commit(&nft.Batch{Table: table}, foreign)
}

// commit also fills the sets, if the table has them.
func (g *Guard) commit(batch *nft.Batch, foreign topology.Foreign) error {
	if batch.Table != guardTable {
		return g.conn.Commit(batch)
	}
	batch.ReplaceIndexes(foreignSet, foreign.Ports)
	batch.ReplaceIndexes(trunkSet, foreign.Trunks)
	err := g.conn.Commit(batch)
	if err == nil {
		g.foreign = foreign
	}
	return err
}

func (g *Guard) replace(table nft.Table, exists bool, foreign topology.Foreign) error {
	batch := &nft.Batch{Table: table}
	if exists {
		batch.DeleteTable()
	}
	batch.CreateTable(g.flags)
	batch.AddCounter(droppedCounter)
	if table == guardTable {
		batch.AddSet(foreignSet, nft.IndexKey)
		batch.AddSet(trunkSet, nft.IndexKey)
	}
	for _, chain := range guardChains[table] {
		batch.AddChain(chain.name, chain.hook, chain.rules...)
	}
	err := g.commit(batch, foreign)
	if g.flags != 0 && (errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EINVAL)) {
		// Without Persist, an owned table would end with the process.
		g.flags = 0
		return g.replace(table, exists, foreign)
	}
	if err == nil {
		g.written[table] = true
	}
	return err
}

// GuardState is what the kernel says of the tables, whichever process keeps them.
type GuardState struct {
	Installed bool `json:"installed"`
	// WithstandsFlush is false before Linux 6.9.
	WithstandsFlush bool   `json:"withstandsFlush"`
	DroppedFrames   uint64 `json:"droppedFrames"`
}

func (g *Guard) State() GuardState {
	state := GuardState{Installed: true, WithstandsFlush: true}
	for table := range guardChains {
		ownership, err := g.conn.Ownership(table)
		dropped, counterErr := g.conn.Packets(table, droppedCounter)
		state.Installed = state.Installed && err == nil && counterErr == nil && ownership != nft.Dormant && g.isComplete(table)
		state.WithstandsFlush = state.WithstandsFlush && (ownership == nft.Ours || ownership == nft.Theirs)
		state.DroppedFrames += dropped
	}
	return state
}

// Unguarded returns the ports whose untagged frames the table leaves alone. The other process may have written them.
func (g *Guard) Unguarded() []int {
	// State notices a table without its sets.
	ports, _ := g.conn.Indexes(guardTable, foreignSet)
	trunks, _ := g.conn.Indexes(guardTable, trunkSet)
	return append(ports, trunks...)
}

// ErrRunning means that another process of the gateway owns a table.
var ErrRunning = errors.New("another metad-gateway is running on this machine")

// Remove deletes the tables, and any wires that a killed gateway has left.
func (g *Guard) Remove() error {
	if ownership, err := g.conn.Ownership(wireTable); err != nil {
		return err
	} else if ownership == nft.Theirs {
		return ErrRunning
	}
	var failures []error
	for table := range guardChains {
		ownership, err := g.conn.Ownership(table)
		if ownership == nft.Theirs {
			return ErrRunning
		}
		if ownership != nft.Missing {
			batch := &nft.Batch{Table: table}
			batch.DeleteTable()
			err = g.conn.Commit(batch)
		}
		failures = append(failures, err)
	}
	return errors.Join(append(failures, deleteGroup(wireGroup), deleteGroup(closedGroup))...)
}
