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
	// This table protects the taps of topology.GuardedGroup that are on no bridge.
	routerTable = nft.Table{Family: unix.NFPROTO_INET, Name: "metad-gateway"}
	guardChains = map[nft.Table][]chain{guardTable: bridgeChains(), routerTable: routerChains()}
)

// The nftables sets of the bridge ports that are not guarded: those that carry none of the gateway's networks, and trunks, on
// which only untagged frames are exempt. See topology.Exempt.
const (
	exemptSet = "foreign_ports"
	trunkSet  = "foreign_without_tag"
)

// Guard maintains the nftables tables that drop frames to or from a metadata address. The tables outlive the process.
//
// The tables list the exempt ports, and guard all others. So a port that appears while no process runs is guarded,
// on every kernel. Matching a bridge by name would need an optional kernel module, and could not tell VLANs apart.
//
// Two processes may each have a Guard. If the kernel has the flag nft.Persist, the first process owns and maintains the
// tables, and the second takes over when the first exits. Otherwise the tables have no owner, and both maintain them.
type Guard struct {
	conn  *nft.Conn
	flags uint32
	// The tables and ports that this Guard has written.
	written map[nft.Table]bool
	exempt  topology.Exempt
}

// NewGuard opens a netlink socket. The tables are installed by Sync.
func NewGuard() (*Guard, error) {
	conn, err := nft.Dial()
	return &Guard{conn: conn, flags: nft.Owner | nft.Persist, written: map[nft.Table]bool{}}, err
}

// Close leaves the tables in place.
func (g *Guard) Close() error {
	return g.conn.Close()
}

// Sync makes the tables complete and current. It reports whether somebody had removed or emptied one.
func (g *Guard) Sync(exempt topology.Exempt) (restored bool, failure error) {
	for _, table := range []nft.Table{guardTable, routerTable} {
		wasRestored, err := g.sync(table, exempt)
		if errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EPERM) {
			// The other process, or a flush, changed the table after we read its state. Try once more.
			wasRestored, err = g.sync(table, exempt)
		}
		if err != nil {
			return false, fmt.Errorf("can't install the guard's nftables tables %s: %w", table.Name, err)
		}
		restored = restored || wasRestored
	}
	return restored, nil
}

// isComplete tells whether the table has at least as many rules as this release writes. It accepts more rules, because
// otherwise two releases would keep replacing each other's table during an upgrade.
func (g *Guard) isComplete(table nft.Table) bool {
	rules, err := g.conn.CountRules(table)
	for _, chain := range guardChains[table] {
		rules -= len(chain.rules)
	}
	return err == nil && rules >= 0
}

func (g *Guard) sync(table nft.Table, exempt topology.Exempt) (restored bool, err error) {
	ownership, err := g.conn.Ownership(table)
	if err != nil || ownership == nft.Theirs {
		return false, err
	}
	restored = g.written[table]
	// Nobody else can change a table that we own. On a kernel without nft.Persist (flags is 0), the table has no owner.
	// It is then treated as intact if this Guard has written it, and no rule is missing.
	if intact := ownership == nft.Ours || ownership == nft.Unowned && g.flags == 0 && restored && g.isComplete(table); !intact {
		return restored, g.replace(table, ownership != nft.Missing, exempt)
	}
	if table != guardTable || slices.Equal(exempt.Ports, g.exempt.Ports) && slices.Equal(exempt.Trunks, g.exempt.Trunks) {
		return false, nil
	}
	return false, g.commit(&nft.Batch{Table: table}, exempt)
}

// commit applies the batch. For the bridge table, it also writes the sets of exempt ports.
func (g *Guard) commit(batch *nft.Batch, exempt topology.Exempt) error {
	if batch.Table != guardTable {
		return g.conn.Commit(batch)
	}
	batch.ReplaceIndexes(exemptSet, exempt.Ports)
	batch.ReplaceIndexes(trunkSet, exempt.Trunks)
	err := g.conn.Commit(batch)
	if err == nil {
		g.exempt = exempt
	}
	return err
}

func (g *Guard) replace(table nft.Table, exists bool, exempt topology.Exempt) error {
	batch := &nft.Batch{Table: table}
	if exists {
		batch.DeleteTable()
	}
	batch.CreateTable(g.flags)
	batch.AddCounter(droppedCounter)
	if table == guardTable {
		batch.AddSet(exemptSet, nft.IndexKey)
		batch.AddSet(trunkSet, nft.IndexKey)
	}
	for _, chain := range guardChains[table] {
		batch.AddChain(chain.name, chain.hook, chain.rules...)
	}
	err := g.commit(batch, exempt)
	if g.flags != 0 && (errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EINVAL)) {
		// This kernel does not have the flag Persist, so it would delete an owned table when the process exits. Use an unowned table.
		g.flags = 0
		return g.replace(table, exists, exempt)
	}
	if err == nil {
		g.written[table] = true
	}
	return err
}

// GuardState is the state of the guard's tables in the kernel, whichever process maintains them.
type GuardState struct {
	Installed bool `json:"installed"`
	// WithstandsFlush is true if `nft flush ruleset` can't remove the tables. That needs Linux 6.9.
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
	// Errors are ignored here, because State reports a damaged table.
	ports, _ := g.conn.Indexes(guardTable, exemptSet)
	trunks, _ := g.conn.Indexes(guardTable, trunkSet)
	return append(ports, trunks...)
}

// ErrRunning means that another process of the gateway owns a table.
var ErrRunning = errors.New("another metad-gateway is running on this machine")

// Remove deletes the tables, and any wires (the veth pairs between taps and listeners) that a killed gateway has left.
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
