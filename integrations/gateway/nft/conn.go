// Package nft speaks the part of nftables' netlink protocol that the gateway needs. The library google/nftables can
// neither set a table's flags nor express `fwd`, and both are essential here.
package nft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Flags of a table.
const (
	// Owner lets only the creating socket change the table, so `nft flush ruleset` skips it. Linux 5.12 has it.
	Owner = 0x2
	// Persist keeps an owned table when its socket closes, until another socket adopts it. Linux 6.9 has it.
	Persist = 0x4
)

const attrTableOwner = 7

// Table names a table. Family is one of unix.NFPROTO_*.
type Table struct {
	Family uint8
	Name   string
}

// Conn is a socket in the network namespace of the thread that opened it. It is not safe for concurrent use.
type Conn struct {
	fd     int
	portID uint32
	buffer []byte
}

// Dial opens a socket. Tables with the flag Owner belong to it.
func Dial() (*Conn, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, fmt.Errorf("this kernel has no nftables: %w", err)
	}
	// Without NETLINK_CAP_ACK, each error from the kernel would contain a copy of the whole request.
	err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_NETLINK, unix.NETLINK_CAP_ACK, 1),
		unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}))
	address, nameErr := unix.Getsockname(fd)
	if err = errors.Join(err, nameErr); err != nil {
		unix.Close(fd)
		return nil, err
	}
	return &Conn{fd: fd, portID: address.(*unix.SockaddrNetlink).Pid, buffer: make([]byte, 1<<15)}, nil
}

// Close ends the ownership of the socket's tables.
func (c *Conn) Close() error {
	return unix.Close(c.fd)
}

// Commit applies all changes of the batch, or none. It returns the kernel's first error, as a syscall.Errno.
func (c *Conn) Commit(batch *Batch) error {
	request := message(unix.NFNL_MSG_BATCH_BEGIN, 0, 0)
	request = append(request, batch.messages...)
	request = append(request, message(unix.NFNL_MSG_BATCH_END, 0, 0)...)
	_, err := c.exchange(request)
	return err
}

// Ownership says who may change a table.
type Ownership int

const (
	Missing Ownership = iota
	Unowned
	// Dormant is an unowned table whose rules are switched off.
	Dormant
	Ours
	Theirs
)

// Ownership tells whether the table exists, and who owns it.
func (c *Conn) Ownership(table Table) (Ownership, error) {
	answers, err := c.exchange(table.message(unix.NFT_MSG_GETTABLE, 0))
	if errors.Is(err, unix.ENOENT) {
		return Missing, nil
	}
	if err != nil || len(answers) == 0 {
		return Missing, err
	}
	switch owner := find(answers[0], attrTableOwner); {
	case len(owner) != 4 && binary.BigEndian.Uint32(find(answers[0], unix.NFTA_TABLE_FLAGS))&unix.NFT_TABLE_F_DORMANT != 0:
		return Dormant, nil
	case len(owner) != 4:
		return Unowned, nil
	case binary.BigEndian.Uint32(owner) == c.portID:
		return Ours, nil
	}
	return Theirs, nil
}

// CountRules returns the number of rules in all chains of a table.
func (c *Conn) CountRules(table Table) (int, error) {
	answers, err := c.exchange(table.message(unix.NFT_MSG_GETRULE, unix.NLM_F_DUMP))
	return len(answers), err
}

// Indexes returns the devices in a set with an IndexKey.
func (c *Conn) Indexes(table Table, set string) (indexes []int, err error) {
	answers, err := c.exchange(table.message(unix.NFT_MSG_GETSETELEM, unix.NLM_F_DUMP, text(unix.NFTA_SET_ELEM_LIST_SET, set)))
	for _, answer := range answers {
		elements, _ := nl.ParseRouteAttr(find(answer, unix.NFTA_SET_ELEM_LIST_ELEMENTS))
		for _, element := range elements {
			if key := find(find(element.Value, unix.NFTA_SET_ELEM_KEY), unix.NFTA_DATA_VALUE); len(key) == 4 {
				indexes = append(indexes, int(binary.NativeEndian.Uint32(key)))
			}
		}
	}
	return indexes, err
}

// Packets reads a named counter.
func (c *Conn) Packets(table Table, counter string) (uint64, error) {
	answers, err := c.exchange(table.message(unix.NFT_MSG_GETOBJ, 0,
		text(unix.NFTA_OBJ_NAME, counter), number(unix.NFTA_OBJ_TYPE, unix.NFT_OBJECT_COUNTER)))
	if err != nil {
		return 0, err
	}
	for _, answer := range answers {
		if packets := find(find(answer, unix.NFTA_OBJ_DATA), unix.NFTA_COUNTER_PACKETS); len(packets) == 8 {
			return binary.BigEndian.Uint64(packets), nil
		}
	}
	return 0, fmt.Errorf("the kernel sent no value for the counter %s", counter)
}

// exchange returns the attributes of each response. The kernel handles a request within the call that sends it, and
// continues a dump within each call that receives. So an empty socket means that the response is complete.
func (c *Conn) exchange(request []byte) (answers [][]byte, failure error) {
	if len(request) > 1<<16 {
		if err := unix.SetsockoptInt(c.fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, len(request)); err != nil {
			return nil, err
		}
	}
	if err := unix.Sendto(c.fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, err
	}
	for {
		length, _, err := unix.Recvfrom(c.fd, c.buffer, unix.MSG_DONTWAIT)
		switch {
		case errors.Is(err, unix.EAGAIN):
			return answers, failure
		case errors.Is(err, unix.ENOBUFS):
			// The kernel had more errors than fit into the socket's buffer. The next read returns the first ones.
			continue
		case err != nil:
			return nil, err
		}
		messages, err := syscall.ParseNetlinkMessage(c.buffer[:length])
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if m.Header.Type >= unix.NLMSG_MIN_TYPE {
				answers = append(answers, append([]byte(nil), m.Data[nl.SizeofNfgenmsg:]...))
			} else if code := int32(binary.NativeEndian.Uint32(m.Data)); code < 0 && failure == nil {
				failure = syscall.Errno(-code)
			}
		}
	}
}

// message encodes one netlink message. It requests no acknowledgement, because the kernel reports errors anyway.
func message(kind, flags uint16, family uint8, attributes ...*nl.RtAttr) []byte {
	data := make([]byte, unix.NLMSG_HDRLEN, 256)
	data = append(data, family, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES)
	for _, attribute := range attributes {
		data = append(data, attribute.Serialize()...)
	}
	binary.NativeEndian.PutUint32(data, uint32(len(data)))
	binary.NativeEndian.PutUint16(data[4:], kind)
	binary.NativeEndian.PutUint16(data[6:], flags|unix.NLM_F_REQUEST)
	return data
}

// In every kind of message, attribute 1 names the table.
func (t Table) message(kind, flags uint16, attributes ...*nl.RtAttr) []byte {
	attributes = append([]*nl.RtAttr{text(1, t.Name)}, attributes...)
	return message(unix.NFNL_SUBSYS_NFTABLES<<8|kind, flags, t.Family, attributes...)
}

func text(kind int, value string) *nl.RtAttr {
	return nl.NewRtAttr(kind, nl.ZeroTerminated(value))
}

func number(kind int, value uint32) *nl.RtAttr {
	return nl.NewRtAttr(kind, binary.BigEndian.AppendUint32(nil, value))
}

func longNumber(kind int, value uint64) *nl.RtAttr {
	return nl.NewRtAttr(kind, binary.BigEndian.AppendUint64(nil, value))
}

func nested(kind int, children ...*nl.RtAttr) *nl.RtAttr {
	parent := nl.NewRtAttr(kind|unix.NLA_F_NESTED, nil)
	for _, child := range children {
		parent.AddChild(child)
	}
	return parent
}

func value(kind int, bytes []byte) *nl.RtAttr {
	return nested(kind, nl.NewRtAttr(unix.NFTA_DATA_VALUE, bytes))
}

// find returns nil if the attribute is missing.
func find(attributes []byte, kind uint16) []byte {
	parsed, _ := nl.ParseRouteAttr(attributes)
	for _, attribute := range parsed {
		if attribute.Attr.Type&nl.NLA_TYPE_MASK == kind {
			return attribute.Value
		}
	}
	return nil
}
