package nft

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Batch collects changes of one nftables table as netlink messages. Conn.Commit applies them in one transaction.
type Batch struct {
	Table    Table
	messages []byte
	sets     uint32
}

// Hook makes a chain a base chain, which accepts by default. Only the netdev family has a Device.
type Hook struct {
	Number   uint32
	Priority int32
	Device   string
}

// Key is the type of a set's elements. The kernel needs only the length; the rest lets `nft list` print them.
type Key struct{ datatype, length, byteOrder uint32 }

var (
	IPv4Key  = Key{7, 4, 2}
	IPv6Key  = Key{8, 16, 2}
	IndexKey = Key{20, 4, 1}
)

func (b *Batch) add(kind, flags uint16, attributes ...*nl.RtAttr) {
	b.messages = append(b.messages, b.Table.message(kind, flags, attributes...)...)
}

// CreateTable fails if the table exists.
func (b *Batch) CreateTable(flags uint32) {
	b.add(unix.NFT_MSG_NEWTABLE, unix.NLM_F_CREATE|unix.NLM_F_EXCL, number(unix.NFTA_TABLE_FLAGS, flags))
}

func (b *Batch) DeleteTable() {
	b.add(unix.NFT_MSG_DELTABLE, 0)
}

// AddChain adds a chain with its rules. A chain that they go to must exist already. The hook may be nil.
func (b *Batch) AddChain(name string, hook *Hook, rules ...Rule) {
	attributes := []*nl.RtAttr{text(unix.NFTA_CHAIN_NAME, name)}
	if hook != nil {
		where := nested(unix.NFTA_CHAIN_HOOK,
			number(unix.NFTA_HOOK_HOOKNUM, hook.Number), number(unix.NFTA_HOOK_PRIORITY, uint32(hook.Priority)))
		if hook.Device != "" {
			where.AddChild(text(unix.NFTA_HOOK_DEV, hook.Device))
		}
		attributes = append(attributes, where, text(unix.NFTA_CHAIN_TYPE, "filter"))
	}
	b.add(unix.NFT_MSG_NEWCHAIN, unix.NLM_F_CREATE|unix.NLM_F_EXCL, attributes...)
	for _, rule := range rules {
		b.add(unix.NFT_MSG_NEWRULE, unix.NLM_F_CREATE|unix.NLM_F_APPEND,
			text(unix.NFTA_RULE_CHAIN, name), nested(unix.NFTA_RULE_EXPRESSIONS, rule...))
	}
}

// DeleteChain also deletes the chain's rules.
func (b *Batch) DeleteChain(name string) {
	b.add(unix.NFT_MSG_DELCHAIN, 0, text(unix.NFTA_CHAIN_NAME, name))
}

func (b *Batch) AddCounter(name string) {
	b.add(unix.NFT_MSG_NEWOBJ, unix.NLM_F_CREATE, text(unix.NFTA_OBJ_NAME, name),
		number(unix.NFTA_OBJ_TYPE, unix.NFT_OBJECT_COUNTER), nested(unix.NFTA_OBJ_DATA))
}

func (b *Batch) AddSet(name string, key Key, more ...*nl.RtAttr) {
	b.sets++
	byteOrder := binary.NativeEndian.AppendUint32([]byte{0, 4}, key.byteOrder)
	b.add(unix.NFT_MSG_NEWSET, unix.NLM_F_CREATE, append(more, text(unix.NFTA_SET_NAME, name),
		number(unix.NFTA_SET_KEY_TYPE, key.datatype), number(unix.NFTA_SET_KEY_LEN, key.length),
		number(unix.NFTA_SET_ID, b.sets), nl.NewRtAttr(unix.NFTA_SET_USERDATA, byteOrder))...)
}

// AddDynamicSet adds a set that rules fill with Remember.
func (b *Batch) AddDynamicSet(name string, key Key, size uint32, timeout time.Duration) {
	b.AddSet(name, key, dynamic(0, size, timeout)...)
}

// AddSenderMap adds a map that rules fill with RememberSender.
func (b *Batch) AddSenderMap(name string, key Key, size uint32, timeout time.Duration) {
	const macType, macLength = 9, 6
	b.AddSet(name, key, append(dynamic(unix.NFT_SET_MAP, size, timeout),
		number(unix.NFTA_SET_DATA_TYPE, macType), number(unix.NFTA_SET_DATA_LEN, macLength))...)
}

func dynamic(flags, size uint32, timeout time.Duration) []*nl.RtAttr {
	return []*nl.RtAttr{number(unix.NFTA_SET_FLAGS, flags|unix.NFT_SET_TIMEOUT|unix.NFT_SET_EVAL),
		longNumber(unix.NFTA_SET_TIMEOUT, uint64(timeout.Milliseconds())),
		nested(unix.NFTA_SET_DESC, number(unix.NFTA_SET_DESC_SIZE, size))}
}

func (b *Batch) DeleteSet(name string) {
	b.add(unix.NFT_MSG_DELSET, 0, text(unix.NFTA_SET_NAME, name))
}

// ReplaceIndexes sets the devices of a set with an IndexKey.
func (b *Batch) ReplaceIndexes(set string, indexes []int) {
	b.add(unix.NFT_MSG_DELSETELEM, 0, text(unix.NFTA_SET_ELEM_LIST_SET, set))
	// Send the indexes in chunks, because a netlink attribute holds at most 64 KiB.
	for chunk := range slices.Chunk(indexes, 1000) {
		elements := nested(unix.NFTA_SET_ELEM_LIST_ELEMENTS)
		for _, index := range chunk {
			elements.AddChild(nested(unix.NFTA_LIST_ELEM, value(unix.NFTA_SET_ELEM_KEY, Index(index))))
		}
		b.add(unix.NFT_MSG_NEWSETELEM, unix.NLM_F_CREATE, text(unix.NFTA_SET_ELEM_LIST_SET, set), elements)
	}
}
