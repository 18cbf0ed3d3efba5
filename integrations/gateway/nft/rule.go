package nft

import (
	"encoding/binary"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Rule is a sequence of expressions. The kernel leaves it at the first one that does not match.
type Rule []*nl.RtAttr

// All joins the parts of a rule.
func All(parts ...Rule) Rule {
	return slices.Concat(parts...)
}

// Field loads a value of the frame into the one register that all expressions here use.
type Field Rule

const register = unix.NFT_REG_1

var (
	// Protocol is the EtherType behind the frame's first VLAN tag, if it has one.
	Protocol     = meta(unix.NFT_META_PROTOCOL)
	InputDevice  = meta(unix.NFT_META_IIF)
	OutputDevice = meta(unix.NFT_META_OIF)

	Accept = verdict(1)
	Drop   = verdict(0)
)

// Ethernet is a field of the Ethernet header, as it was on the wire.
func Ethernet(offset, length uint32) Field {
	return Field(payload(unix.NFTA_PAYLOAD_DREG, unix.NFT_PAYLOAD_LL_HEADER, offset, length))
}

// Network is a field of the IP or ARP header. Behind a VLAN tag as Protocol, it would crash every `nft list`.
func Network(offset, length uint32) Field {
	return Field(payload(unix.NFTA_PAYLOAD_DREG, unix.NFT_PAYLOAD_NETWORK_HEADER, offset, length))
}

// Transport is a field of the TCP or ICMP header.
func Transport(offset, length uint32) Field {
	return Field(payload(unix.NFTA_PAYLOAD_DREG, unix.NFT_PAYLOAD_TRANSPORT_HEADER, offset, length))
}

// Index is a device's index as a value of InputDevice or OutputDevice.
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
func (f Field) In(set string) Rule {
	return All(Rule(f), expression("lookup", text(unix.NFTA_LOOKUP_SET, set), number(unix.NFTA_LOOKUP_SREG, register)))
}

// Remember adds the field's value to a dynamic set, or renews it. It does not match if the set is full.
func (f Field) Remember(set string) Rule {
	return All(Rule(f), expression("dynset", text(unix.NFTA_DYNSET_SET_NAME, set),
		number(unix.NFTA_DYNSET_OP, unix.NFT_DYNSET_OP_UPDATE), number(unix.NFTA_DYNSET_SREG_KEY, register)))
}

// Over matches the packets beyond this many each second. A burst may have as many.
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
func SetDestination(mac []byte) Rule {
	return All(load(mac), payload(unix.NFTA_PAYLOAD_SREG, unix.NFT_PAYLOAD_LL_HEADER, 0, 6))
}

// Forward sends the frame out of a device. If no device has that index any more, the frame is dropped.
func Forward(index int) Rule {
	return All(load(Index(index)), expression("fwd", number(unix.NFTA_FWD_SREG_DEV, register)))
}

func Goto(chain string) Rule {
	return verdict(unix.NFT_GOTO, text(unix.NFTA_VERDICT_CHAIN, chain))
}

func verdict(code int32, more ...*nl.RtAttr) Rule {
	data := nested(unix.NFTA_DATA_VERDICT, append(more, number(unix.NFTA_VERDICT_CODE, uint32(code)))...)
	return expression("immediate",
		number(unix.NFTA_IMMEDIATE_DREG, unix.NFT_REG_VERDICT), nested(unix.NFTA_IMMEDIATE_DATA, data))
}

func load(bytes []byte) Rule {
	return expression("immediate", number(unix.NFTA_IMMEDIATE_DREG, register), value(unix.NFTA_IMMEDIATE_DATA, bytes))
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
