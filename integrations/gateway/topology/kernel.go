package topology

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// This file reads and watches the network devices over netlink.

const maxDumpAttempts = 20

// Read queries the kernel for all devices.
func Read() (*Topology, error) {
	for attempt := 1; ; attempt++ {
		t, err := read()
		// A dump that a change has interrupted can omit devices, and their guests would be cut off.
		if errors.Is(err, netlink.ErrDumpInterrupted) && attempt < maxDumpAttempts {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("can't list the network devices: %w", err)
		}
		return t, nil
	}
}

func read() (*Topology, error) {
	devices, err := netlink.LinkList()
	if err != nil {
		return nil, err
	}
	links := make([]Link, len(devices))
	for i, device := range devices {
		a := device.Attrs()
		links[i] = Link{Index: a.Index, Name: a.Name, Kind: device.Type(), MAC: a.HardwareAddr.String(),
			Up: a.Flags&net.FlagUp != 0, Master: a.MasterIndex, Group: int(a.Group)}
		if bridge, ok := device.(*netlink.Bridge); ok && bridge.VlanFiltering != nil && *bridge.VlanFiltering {
			links[i].VLANAware = true
			if bridge.VlanDefaultPVID != nil {
				links[i].DefaultVLAN = int(*bridge.VlanDefaultPVID)
			}
		}
	}
	t := New(links)
	if slices.ContainsFunc(links, func(link Link) bool { return link.VLANAware }) {
		if err := t.readVLANs(); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// readVLANs reads the VLANs of all ports as ranges. A Proxmox NIC without the option `tag` carries all VLANs, so the
// library's BridgeVlanList would return 4094 entries for it.
func (t *Topology) readVLANs() error {
	const filterCompressedVLANs = 1 << 2
	request := nl.NewNetlinkRequest(unix.RTM_GETLINK, unix.NLM_F_DUMP)
	request.AddData(nl.NewIfInfomsg(unix.AF_BRIDGE))
	request.AddData(nl.NewRtAttr(unix.IFLA_EXT_MASK, nl.Uint32Attr(filterCompressedVLANs)))
	messages, err := request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWLINK)
	for _, message := range messages {
		index := int(nl.DeserializeIfInfomsg(message).Index)
		if at, found := t.position(index); found {
			t.Links[at].addVLANs(message[unix.SizeofIfInfomsg:])
		}
	}
	return err
}

func (l *Link) addVLANs(attributes []byte) {
	for _, spec := range valuesOf(attributes, unix.IFLA_AF_SPEC) {
		for _, info := range valuesOf(spec, nl.IFLA_BRIDGE_VLAN_INFO) {
			flags, id := binary.NativeEndian.Uint16(info), int(binary.NativeEndian.Uint16(info[2:]))
			if flags&nl.BRIDGE_VLAN_INFO_PVID != 0 {
				l.PVID = id
			}
			add := func(ranges []VLANRange) []VLANRange {
				if flags&nl.BRIDGE_VLAN_INFO_RANGE_END == 0 || len(ranges) == 0 {
					return append(ranges, VLANRange{id, id})
				}
				ranges[len(ranges)-1].Last = id
				return ranges
			}
			if l.VLANs = add(l.VLANs); flags&nl.BRIDGE_VLAN_INFO_UNTAGGED != 0 {
				l.Untagged = add(l.Untagged)
			}
		}
	}
}

// SetGuarded moves a device into GuardedGroup, or out of it. It leaves one in any other group alone.
func (l Link) SetGuarded(isGuarded bool) error {
	switch {
	case isGuarded && l.Group == 0:
		return SetGroup(l.Index, GuardedGroup)
	case !isGuarded && l.Group == GuardedGroup:
		return SetGroup(l.Index, 0)
	}
	return nil
}

// SetGroup moves a device into a device group.
func SetGroup(index, group int) error {
	return netlink.LinkSetGroup(&netlink.Device{Index: index}, group)
}

func valuesOf(attributes []byte, kind uint16) (values [][]byte) {
	parsed, _ := nl.ParseRouteAttr(attributes)
	for _, attribute := range parsed {
		if attribute.Attr.Type&nl.NLA_TYPE_MASK == kind {
			values = append(values, attribute.Value)
		}
	}
	return values
}

// WatchLinks signals after each change of a device or of its VLANs. Changes that follow each other share a signal.
func WatchLinks(ctx context.Context) (<-chan struct{}, error) {
	return watch(ctx, unix.NETLINK_ROUTE, unix.RTNLGRP_LINK)
}

// WatchRules signals after each change of nftables.
func WatchRules(ctx context.Context) (<-chan struct{}, error) {
	return watch(ctx, unix.NETLINK_NETFILTER, unix.NFNLGRP_NFTABLES)
}

// watch ignores what an event says. The receiver reads the whole state again, so a lost event does no harm.
func watch(ctx context.Context, protocol int, group uint32) (<-chan struct{}, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, protocol)
	if err != nil {
		return nil, fmt.Errorf("can't open a netlink socket: %w", err)
	}
	socket := os.NewFile(uintptr(fd), "netlink")
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: 1 << (group - 1)}); err != nil {
		socket.Close()
		return nil, fmt.Errorf("can't subscribe to netlink events: %w", err)
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	changed := make(chan struct{}, 1)
	go func() {
		for buffer := make([]byte, 1); ctx.Err() == nil; {
			// The only errors are an overflow, which stands for lost events, and the end of ctx.
			_, _ = socket.Read(buffer)
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	}()
	return changed, nil
}
