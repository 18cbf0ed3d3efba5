package datapath

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/nft"
)

var guardTable = nft.Table{Family: unix.NFPROTO_BRIDGE, Name: "metad-gateway"}

const foreignSet = "foreign_ports"

// Guard keeps the table that drops bridged frames to or from a metadata address. The table outlives the process.
//
// It lists the ports that it leaves alone, not those that it guards. So a port that appears while no process runs is
// guarded, on every kernel: matching a bridge by name would need an optional module, and could not tell VLANs apart.
//
// Two processes may each have a Guard. Where tables can be owned, the first keeps it, and the other takes over later.
type Guard struct {
	conn  *nft.Conn
	flags uint32
	// The rules and ports that this Guard has written last. Rules is 0 before that.
	rules   int
	foreign []int
}

// NewGuard changes nothing yet.
func NewGuard() (*Guard, error) {
	conn, err := nft.Dial()
	return &Guard{conn: conn, flags: nft.Owner | nft.Persist}, err
}

// Close leaves the table in place.
func (g *Guard) Close() error {
	return g.conn.Close()
}

// Sync makes the table complete and current. It reports whether somebody had removed or emptied it.
func (g *Guard) Sync(foreignPorts []int) (restored bool, err error) {
	restored, err = g.sync(foreignPorts)
	if errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EPERM) {
		// The other process, or a flush, came between the look and the change.
		restored, err = g.sync(foreignPorts)
	}
	if err != nil {
		return false, fmt.Errorf("can't install the nftables table bridge %s: %w", guardTable.Name, err)
	}
	return restored, nil
}

func (g *Guard) sync(foreign []int) (restored bool, err error) {
	ownership, err := g.conn.Ownership(guardTable)
	if err != nil || ownership == nft.Theirs {
		return false, err
	}
	intact := ownership == nft.Ours
	if ownership == nft.Unowned && g.flags == 0 && g.rules > 0 {
		rules, err := g.conn.CountRules(guardTable)
		if err != nil {
			return false, err
		}
		// Not an equality: during an upgrade, two releases would replace each other's table without end.
		intact = rules >= g.rules
	}
	if !intact {
		restored = g.rules > 0
		return restored, g.replace(ownership != nft.Missing, foreign)
	}
	if slices.Equal(foreign, g.foreign) {
		return false, nil
	}
	batch := &nft.Batch{Table: guardTable}
	batch.ReplaceIndexes(foreignSet, foreign)
	if err := g.conn.Commit(batch); err != nil {
		return false, err
	}
	g.foreign = foreign
	return false, nil
}

func (g *Guard) replace(exists bool, foreign []int) error {
	batch := &nft.Batch{Table: guardTable}
	if exists {
		batch.DeleteTable()
	}
	batch.CreateTable(g.flags)
	batch.AddCounter(droppedCounter)
	batch.AddSet(foreignSet, nft.IndexKey)
	batch.ReplaceIndexes(foreignSet, foreign)
	rules := addGuardChains(batch)
	err := g.conn.Commit(batch)
	if g.flags != 0 && (errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EINVAL)) {
		// Without Persist, an owned table would end with the process.
		g.flags = 0
		return g.replace(exists, foreign)
	}
	if err == nil {
		g.rules, g.foreign = rules, foreign
	}
	return err
}

// addGuardChains returns the number of rules.
func addGuardChains(batch *nft.Batch) (count int) {
	add := func(name string, hook *nft.Hook, rules ...nft.Rule) {
		batch.AddChain(name, hook, rules...)
		count += len(rules)
	}
	// A frame that enters or leaves by a foreign port is in none of our networks, even if the other port is a trunk.
	add("metadata", nil,
		nft.All(nft.InputDevice.In(foreignSet), nft.Accept),
		nft.All(nft.OutputDevice.In(foreignSet), nft.Accept),
		countAndDrop)
	matching := func(kind []byte, conditions ...nft.Rule) (rules []nft.Rule) {
		for _, condition := range conditions {
			rules = append(rules, nft.All(nft.Protocol.Is(kind...), condition, nft.Goto("metadata")))
		}
		return rules
	}
	other := matching(typeARP, arpSender.Is(metadataIPv4...), arpTarget.Is(metadataIPv4...))
	// A guest strips any number of tags with the id 0, but the rules look behind only one. Nothing else stacks such tags.
	for _, tag := range [][]byte{type8021Q, type8021AD} {
		other = append(other, matching(tag, outerVLAN.Is(0, 0), innerVLAN.Is(0, 0))...)
	}
	for _, address := range [][]byte{metadataIPv6, ec2IPv6} {
		other = append(other, matching(typeIPv6, ipv6Source.Is(address...), ipv6Destination.Is(address...),
			nft.All(isSolicitation, neighbourTarget.Is(address...)),
			nft.All(isAdvertisement, neighbourTarget.Is(address...)))...)
	}
	add("not_ipv4", nil, other...)
	// Input and output count too, because the hypervisor may be the guests' router.
	for name, hook := range map[string]uint32{"input": unix.NF_INET_LOCAL_IN, "forward": unix.NF_INET_FORWARD, "output": unix.NF_INET_LOCAL_OUT} {
		add(name, &nft.Hook{Number: hook, Priority: -300}, append(
			matching(typeIPv4, ipv4Source.Is(metadataIPv4...), ipv4Destination.Is(metadataIPv4...)),
			nft.All(nft.Protocol.IsNot(typeIPv4...), nft.Goto("not_ipv4")))...)
	}
	return count
}

// GuardState is what the kernel says of the table, whichever process keeps it.
type GuardState struct {
	Installed bool `json:"installed"`
	// WithstandsFlush is false before Linux 6.9.
	WithstandsFlush bool   `json:"withstandsFlush"`
	DroppedFrames   uint64 `json:"droppedFrames"`
}

func (g *Guard) State() GuardState {
	ownership, err := g.conn.Ownership(guardTable)
	dropped, counterErr := g.conn.Packets(guardTable, droppedCounter)
	return GuardState{err == nil && counterErr == nil, ownership == nft.Ours || ownership == nft.Theirs, dropped}
}

// ErrRunning means that another process of the gateway owns a table.
var ErrRunning = errors.New("another metad-gateway is running on this machine")

// Remove deletes the table, and any wires that a killed gateway has left.
func (g *Guard) Remove() error {
	if ownership, err := g.conn.Ownership(wireTable); err != nil {
		return err
	} else if ownership == nft.Theirs {
		return ErrRunning
	}
	ownership, err := g.conn.Ownership(guardTable)
	if ownership == nft.Theirs {
		return ErrRunning
	}
	if ownership != nft.Missing {
		batch := &nft.Batch{Table: guardTable}
		batch.DeleteTable()
		err = g.conn.Commit(batch)
	}
	return errors.Join(err, deleteGroup(wireGroup), deleteGroup(closedGroup))
}
