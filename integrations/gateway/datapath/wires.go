package datapath

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"metad/integrations/gateway/nft"
	"metad/integrations/gateway/topology"
)

// Limits of one guest.
const (
	maxPacketsPerSecond = 20_000
	// Each source address of ARP or neighbour discovery takes an entry in the neighbour table, whose limit all namespaces of the machine share.
	maxSourceAddresses = 8
	// How long a guest's source address is remembered. On an idle connection, TCP's keep-alive probes renew it.
	sourceTimeout = time.Minute
	// The wire notices a new MAC address of the guest within this time. That is before the guest repeats its SYN, after a
	// second.
	senderInterval = 500 * time.Millisecond
	// For how many of a guest's IP addresses the wire remembers a MAC address. Responses to others go to the NIC's MAC
	// address.
	maxSenders = 64
)

// The device groups of open and of closed wires. The kernel deletes a whole group as quickly as one device. In ASCII, the
// numbers spell "mdg1" and "mdg0".
const (
	wireGroup   = 0x6d646731
	closedGroup = 0x6d646730
)

var wireTable = nft.Table{Family: unix.NFPROTO_NETDEV, Name: "metad-gateway"}

// Wires creates and removes the wires of all taps. A wire is a veth pair, with nftables rules that divert the tap's metadata
// traffic into it. The process owns their table: `nft flush ruleset` skips it, and the kernel deletes it when the process exits.
// Wires is not safe for concurrent use.
type Wires struct {
	conn      *nft.Conn
	namespace *namespace
	opened    int
	hasClosed bool
}

// Wire is a private veth pair between one tap and its listeners.
type Wire struct {
	// Index and Name are those of the pair's end on the host.
	Index     int
	Name      string
	Listeners []net.Listener
}

// NewWires returns ErrRunning if another process has wires.
func NewWires() (*Wires, error) {
	conn, err := nft.Dial()
	if err != nil {
		return nil, err
	}
	w := &Wires{conn: conn}
	if err := w.start(); err != nil {
		conn.Close()
		return nil, err
	}
	return w, nil
}

func (w *Wires) start() error {
	ownership, err := w.conn.Ownership(wireTable)
	if err != nil {
		return fmt.Errorf("can't read nftables, which needs root: %w", err)
	}
	if ownership == nft.Theirs {
		return ErrRunning
	}
	batch := &nft.Batch{Table: wireTable}
	if ownership != nft.Missing {
		batch.DeleteTable()
	}
	batch.CreateTable(nft.Owner)
	batch.AddCounter(droppedCounter)
	if err := w.conn.Commit(batch); err != nil {
		return fmt.Errorf("can't create the nftables table netdev %s, which needs Linux 5.13 or later: %w", wireTable.Name, err)
	}
	// Delete the veths of a killed gateway. Its namespace keeps them alive until its last connection has timed out.
	if err := errors.Join(deleteGroup(wireGroup), deleteGroup(closedGroup)); err != nil {
		return err
	}
	w.namespace, err = newNamespace()
	return err
}

// Shutdown removes all wires.
func (w *Wires) Shutdown() error {
	err := errors.Join(w.conn.Close(), deleteGroup(wireGroup), deleteGroup(closedGroup))
	w.namespace.close()
	return err
}

// Open diverts the metadata traffic of a tap to new listeners.
func (w *Wires) Open(tapIndex int, tapName string, mac net.HardwareAddr) (*Wire, error) {
	w.opened++
	name := fmt.Sprintf("mdgw%d", w.opened)
	attributes := netlink.NewLinkAttrs()
	attributes.Name, attributes.Group = name, wireGroup
	attributes.NumTxQueues, attributes.NumRxQueues = 1, 1
	veth := netlink.NewVeth(attributes)
	veth.PeerName, veth.PeerHardwareAddr, veth.PeerNamespace = name, metadataMAC, netlink.NsFd(w.namespace.file.Fd())
	if err := netlink.LinkAdd(veth); err != nil {
		return nil, fmt.Errorf("can't add the veth %s: %w", name, err)
	}
	wire := &Wire{Index: veth.Index, Name: name}
	if err := w.connect(wire, veth, tapIndex, tapName, mac); err != nil {
		for _, listener := range wire.Listeners {
			listener.Close()
		}
		return nil, errors.Join(fmt.Errorf("can't connect the veth %s: %w", name, err), w.discard(wire))
	}
	return wire, nil
}

func (w *Wires) connect(wire *Wire, veth netlink.Link, tapIndex int, tapName string, mac net.HardwareAddr) (err error) {
	// Any local user can bind a socket to this end of the veth. With ARP and IPv6 off, that user can't reach the listeners.
	if err := errors.Join(sysctl("ipv6/conf/"+wire.Name+"/disable_ipv6=1"), netlink.LinkSetARPOff(veth)); err != nil {
		return err
	}
	if err := netlink.LinkSetUp(veth); err != nil {
		return err
	}
	if wire.Listeners, err = w.namespace.serve(wire.Name, mac); err != nil {
		return err
	}
	return w.conn.Commit(wire.chains(tapIndex, tapName))
}

// The suffixes of a wire's chains and sets.
const (
	fromGuest   = "_from_guest"
	toGuest     = "_to_guest"
	admit       = "_admit"
	ipv4Sources = "_ipv4"
	ipv6Sources = "_ipv6"
	// These are appended to ipv4Sources or ipv6Sources.
	senders = "_senders"
	checked = "_checked"
)

// followSender adds a map from the guest's IP addresses to the MAC addresses that it sends from, and returns the rules that
// use it. So a response goes to the sender of the request, and the guest need not respond to ARP or neighbour discovery. A rule
// can't change a map entry, so `forget` deletes the entry once in each senderInterval, and `learn` adds it again.
func followSender(batch *nft.Batch, name string, key nft.Key, source, destination nft.Field) (forget, learn, setMAC nft.Rule) {
	batch.AddDynamicSet(name+checked, key, maxSenders, senderInterval)
	batch.AddSenderMap(name+senders, key, maxSenders, sourceTimeout)
	return nft.All(source.NotIn(name+checked), source.Remember(name+checked), source.ForgetSender(name+senders)),
		source.RememberSender(name + senders), nft.SetDestination(destination.Mapped(name + senders))
}

// chains returns the wire's rules. fromGuest picks out the tap's metadata traffic, admit limits it and passes it into the veth,
// and toGuest sends the responses back to the tap.
func (w *Wire) chains(tapIndex int, tapName string) *nft.Batch {
	batch := &nft.Batch{Table: wireTable}
	batch.AddDynamicSet(w.Name+ipv4Sources, nft.IPv4Key, maxSourceAddresses, sourceTimeout)
	batch.AddDynamicSet(w.Name+ipv6Sources, nft.IPv6Key, maxSourceAddresses, sourceTimeout)
	forget4, learn4, setMAC4 := followSender(batch, w.Name+ipv4Sources, nft.IPv4Key, ipv4Source, ipv4Destination)
	forget6, learn6, setMAC6 := followSender(batch, w.Name+ipv6Sources, nft.IPv6Key, ipv6Source, ipv6Destination)

	// A frame with a VLAN tag matches none of these. It belongs to another network, and is left to the guard.
	ipv4, arp, ipv6 := etherType.Is(typeIPv4...), etherType.Is(typeARP...), etherType.Is(typeIPv6...)
	// Rewrite the destination MAC address, because the guest may have sent the frame to its router.
	pass := nft.All(nft.SetDestination(nft.Constant(metadataMAC)), nft.Forward(w.Index))
	fromIPv6 := nft.All(ipv6Source.Remember(w.Name+ipv6Sources), pass)
	batch.AddChain(w.Name+admit, nil,
		// Newer kernels attach the chain to any later device with the tap's name.
		nft.All(nft.InputDevice.IsNot(nft.Index(tapIndex)...), nft.Accept),
		nft.All(nft.Over(maxPacketsPerSecond), countAndDrop),
		nft.All(ipv4, forget4), nft.All(ipv4, learn4), nft.All(ipv4, isHTTPOverIPv4, pass),
		nft.All(ipv6, isHTTPOverIPv6, forget6), nft.All(ipv6, isHTTPOverIPv6, learn6), nft.All(ipv6, isHTTPOverIPv6, pass),
		nft.All(arp, arpSender.Remember(w.Name+ipv4Sources), pass),
		nft.All(ipv6, isSolicitation, fromIPv6),
		nft.All(ipv6, isAdvertisement, fromIPv6),
		countAndDrop)

	divert := nft.Goto(w.Name + admit)
	batch.AddChain(w.Name+fromGuest, ingress(tapName),
		nft.All(ipv4, ipv4Destination.Is(metadataIPv4...), divert),
		nft.All(arp, arpTarget.Is(metadataIPv4...), divert),
		nft.All(ipv6, ipv6Destination.Is(metadataIPv6...), divert),
		// Match a solicitation by its target, because other addresses share its multicast group.
		nft.All(ipv6, isSolicitation, neighbourTarget.Is(metadataIPv6...), divert))
	batch.AddChain(w.Name+toGuest, ingress(w.Name),
		nft.All(ipv4, setMAC4), nft.All(ipv6, ipv6NextHeader.Is(unix.IPPROTO_TCP), setMAC6), nft.Forward(tapIndex))
	return batch
}

func ingress(device string) *nft.Hook {
	return &nft.Hook{Number: unix.NF_NETDEV_INGRESS, Priority: -10, Device: device}
}

// Close disconnects a wire whose listeners are closed. Its devices remain until Sweep.
func (w *Wires) Close(wire *Wire) error {
	var failures []error
	for _, chain := range []string{fromGuest, toGuest, admit} {
		batch := &nft.Batch{Table: wireTable}
		batch.DeleteChain(wire.Name + chain)
		if chain == admit {
			for _, suffix := range []string{"", senders, checked} {
				batch.DeleteSet(wire.Name + ipv4Sources + suffix)
				batch.DeleteSet(wire.Name + ipv6Sources + suffix)
			}
		}
		// Older kernels delete a chain with its device.
		if err := w.conn.Commit(batch); !errors.Is(err, unix.ENOENT) {
			failures = append(failures, err)
		}
	}
	return errors.Join(append(failures, w.discard(wire))...)
}

func (w *Wires) discard(wire *Wire) error {
	w.hasClosed = true
	return ignoreENODEV(topology.SetGroup(wire.Index, closedGroup))
}

// Sweep deletes the devices of closed wires. That takes tens of milliseconds, so call it after opening new wires.
func (w *Wires) Sweep() error {
	if !w.hasClosed {
		return nil
	}
	w.hasClosed = false
	return deleteGroup(closedGroup)
}

// DroppedFrames counts what guests sent to a metadata address beyond their limits, or not to port 80.
func (w *Wires) DroppedFrames() (uint64, error) {
	return w.conn.Packets(wireTable, droppedCounter)
}

func deleteGroup(group uint32) error {
	request := nl.NewNetlinkRequest(unix.RTM_DELLINK, unix.NLM_F_ACK)
	request.AddData(nl.NewIfInfomsg(unix.AF_UNSPEC))
	request.AddData(nl.NewRtAttr(unix.IFLA_GROUP, nl.Uint32Attr(group)))
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	return ignoreENODEV(err)
}

func ignoreENODEV(err error) error {
	if errors.Is(err, unix.ENODEV) {
		return nil
	}
	return err
}
