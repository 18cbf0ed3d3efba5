package nft

import (
	"encoding/binary"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// This file builds nftables rules. For example, All(InputDevice.In("ports"), Drop) is `iif @ports drop`.

// Rule is a sequence of expressions. The kernel leaves it at the first one that does not match.
type Rule []*nl.RtAttr

// All joins the parts of a rule.
func All(parts ...Rule) Rule {
	return slices.Concat(parts...)
}

// Field loads a value of the frame into the register that all expressions here use.
type Field Rule

const register = unix.NFT_REG_1

var (
	// Protocol is the EtherType behind the frame's first VLAN tag, if it has one.
	Protocol     = meta(unix.NFT_META_PROTOCOL)
	InputDevice  = meta(unix.NFT_META_IIF)
	OutputDevice = meta(unix.NFT_META_OIF)
	InputGroup   = meta(unix.NFT_META_IIFGROUP)
	OutputGroup  = meta(unix.NFT_META_OIFGROUP)

	Accept = verdict(1)
	Drop   = verdict(0)
)

// Ethernet is a field of the Ethernet header, as it was on the wire.
func Ethernet(offset, length uint32) Field {
	return Field(payload(unix.NFTA_PAYLOAD_DREG, unix.NFT_PAYLOAD_LL_HEADER, offset, length))
}

// Network is a field of the IP or ARP header. Don't use it in a rule that requires Protocol to be a VLAN tag: the kernel
// accepts that rule, but `nft list` then crashes.
func Network(offset, length uint32) Field {
	return Field(payload(unix.NFTA_PAYLOAD_DREG, unix.NFT_PAYLOAD_NETWORK_HEADER, offset, length))
}

// Transport is a field of the TCP or ICMP header.
func Transport(offset, length uint32) Field {
	return Field(payload(unix.NFTA_PAYLOAD_DREG, unix.NFT_PAYLOAD_TRANSPORT_HEADER, offset, length))
}

// Index encodes a device's index or group number, for a comparison with fields such as InputDevice and InputGroup.
func Index(index int) []byte {
	return binary.NativeEndian.AppendUint32(nil, uint32(index))
}

func (f Field) Is(bytes ...byte) Rule    { return f.compare(unix.NFT_CMP_EQ, bytes) }
func (f Field) IsNot(bytes ...byte) Rule { return f.compare(unix.NFT_CMP_NEQ, bytes) }

func (f Field) compare(operator uint32, bytes []byte) Rule {
	return All(Rule(f), expression("cmp",
		number(unix.NFTA_CMP_SREG, register), number(unix.NFTA_CMP_OP, operator), value(unix.NFTA_CMP_DATA, bytes)))
}

// Masked keeps only the bits of the mask.
func (f Field) Masked(mask ...byte) Field {
	return Field(All(Rule(f), expression("bitwise",
		number(unix.NFTA_BITWISE_SREG, register), number(unix.NFTA_BITWISE_DREG, register),
		number(unix.NFTA_BITWISE_LEN, uint32(len(mask))),
		value(unix.NFTA_BITWISE_MASK, mask), value(unix.NFTA_BITWISE_XOR, make([]byte, len(mask))))))
}

// In matches if the set has the field's value.
func (f Field) In(set string) Rule { return f.lookUp(set) }

func (f Field) NotIn(set string) Rule {
	return f.lookUp(set, number(unix.NFTA_LOOKUP_FLAGS, unix.NFT_LOOKUP_F_INV))
}

// Mapped is the map's entry for the field's value. It does not match if there is none.
func (f Field) Mapped(set string) Field {
	return Field(f.lookUp(set, number(unix.NFTA_LOOKUP_DREG, register)))
}

func (f Field) lookUp(set string, more ...*nl.RtAttr) Rule {
	return All(Rule(f), expression("lookup", append(more, text(unix.NFTA_LOOKUP_SET, set), number(unix.NFTA_LOOKUP_SREG, register))...))
}

// Remember adds the field's value to a dynamic set, or renews it. It does not match if the set is full.
func (f Field) Remember(set string) Rule { return f.change(set, unix.NFT_DYNSET_OP_UPDATE) }

// RememberSender maps the field's value to the frame's source MAC address. It renews an entry, but never changes one.
func (f Field) RememberSender(set string) Rule { return f.changeSender(set, unix.NFT_DYNSET_OP_UPDATE) }

// ForgetSender deletes an entry. It takes up space until the kernel collects it, about a second later.
func (f Field) ForgetSender(set string) Rule {
	const opDelete = 2
	return f.changeSender(set, opDelete)
}

func (f Field) changeSender(set string, operation uint32) Rule {
	sender := expression("payload", number(unix.NFTA_PAYLOAD_DREG, unix.NFT_REG_2), number(unix.NFTA_PAYLOAD_BASE, unix.NFT_PAYLOAD_LL_HEADER),
		number(unix.NFTA_PAYLOAD_OFFSET, 6), number(unix.NFTA_PAYLOAD_LEN, 6))
	return Field(All(Rule(f), sender)).change(set, operation, number(unix.NFTA_DYNSET_SREG_DATA, unix.NFT_REG_2))
}

func (f Field) change(set string, operation uint32, more ...*nl.RtAttr) Rule {
	return All(Rule(f), expression("dynset", append(more, text(unix.NFTA_DYNSET_SET_NAME, set),
		number(unix.NFTA_DYNSET_OP, operation), number(unix.NFTA_DYNSET_SREG_KEY, register))...))
}

// Over matches the packets that exceed the rate. It allows a burst of one second's packets.
func Over(packetsPerSecond uint32) Rule {
	return expression("limit", longNumber(unix.NFTA_LIMIT_RATE, uint64(packetsPerSecond)),
		longNumber(unix.NFTA_LIMIT_UNIT, 1), number(unix.NFTA_LIMIT_BURST, packetsPerSecond),
		number(unix.NFTA_LIMIT_FLAGS, unix.NFT_LIMIT_F_INV))
}

// Count adds the frame to a named counter.
func Count(counter string) Rule {
	return expression("objref",
		number(unix.NFTA_OBJREF_IMM_TYPE, unix.NFT_OBJECT_COUNTER), text(unix.NFTA_OBJREF_IMM_NAME, counter))
}

// SetDestination rewrites the frame's destination MAC address.
func SetDestination(mac Field) Rule {
	return All(Rule(mac), payload(unix.NFTA_PAYLOAD_SREG, unix.NFT_PAYLOAD_LL_HEADER, 0, 6))
}

// Forward sends the frame out of a device. If no device has that index any more, the frame is dropped.
func Forward(index int) Rule {
	return All(Rule(Constant(Index(index))), expression("fwd", number(unix.NFTA_FWD_SREG_DEV, register)))
}

func Goto(chain string) Rule {
	return verdict(unix.NFT_GOTO, text(unix.NFTA_VERDICT_CHAIN, chain))
}

func verdict(code int32, more ...*nl.RtAttr) Rule {
	data := nested(unix.NFTA_DATA_VERDICT, append(more, number(unix.NFTA_VERDICT_CODE, uint32(code)))...)
	return expression("immediate",
		number(unix.NFTA_IMMEDIATE_DREG, unix.NFT_REG_VERDICT), nested(unix.NFTA_IMMEDIATE_DATA, data))
}

func Constant(bytes []byte) Field {
	return Field(expression("immediate", number(unix.NFTA_IMMEDIATE_DREG, register), value(unix.NFTA_IMMEDIATE_DATA, bytes)))
}

func meta(key uint32) Field {
	return Field(expression("meta", number(unix.NFTA_META_KEY, key), number(unix.NFTA_META_DREG, register)))
}

func payload(direction int, base, offset, length uint32) Rule {
	return expression("payload", number(direction, register), number(unix.NFTA_PAYLOAD_BASE, base),
		number(unix.NFTA_PAYLOAD_OFFSET, offset), number(unix.NFTA_PAYLOAD_LEN, length))
}

func expression(name string, attributes ...*nl.RtAttr) Rule {
	return Rule{nested(unix.NFTA_LIST_ELEM, text(unix.NFTA_EXPR_NAME, name), nested(unix.NFTA_EXPR_DATA, attributes...))}
}
