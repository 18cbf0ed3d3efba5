package datapath

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"runtime"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Limits on the kernel memory that one guest's connections can hold. The relay limits the send buffer.
const (
	listenBacklog      = 128
	receiveBufferBytes = 128 << 10
	// A connection ends if the guest acknowledges nothing for this long.
	unacknowledgedMs = 60_000
)

// A new namespace copies IPv4 settings from the host, so those that matter are set even if they are the default.
var namespaceSettings = []string{
	"ipv4/ip_unprivileged_port_start=0",
	"ipv4/conf/all/forwarding=0",
	// Each wire has its own default route, so a reverse path filter would drop the packets of most wires.
	"ipv4/conf/all/rp_filter=0", "ipv4/conf/default/rp_filter=0",
	"ipv4/conf/all/arp_filter=0", "ipv4/conf/default/arp_filter=0",
	"ipv4/conf/all/arp_ignore=0", "ipv4/conf/default/arp_ignore=0",
	"ipv4/conf/all/arp_accept=0", "ipv4/conf/default/arp_accept=0",
	// The kernel caches TCP metrics by IP address. Guests choose their addresses, and may share them.
	"ipv4/tcp_no_metrics_save=1",
	"ipv6/conf/default/disable_ipv6=0", "ipv6/conf/default/addr_gen_mode=1",
	"ipv6/conf/default/accept_dad=0", "ipv6/conf/default/accept_ra=0",
}

var (
	everyIPv4 = &net.IPNet{IP: net.IPv4zero.To4(), Mask: net.CIDRMask(0, 32)}
	linkLocal = &net.IPNet{IP: net.ParseIP("fe80::"), Mask: net.CIDRMask(64, 128)}
)

// namespace is the unnamed network namespace that holds the listeners. One dedicated thread stays in it, and runs `calls`. No
// thread switches namespaces later, so the process needs CAP_SYS_ADMIN only at its start.
type namespace struct {
	file    *os.File
	links   *netlink.Handle
	hasIPv6 bool
	calls   chan func()
}

func newNamespace() (*namespace, error) {
	n := &namespace{calls: make(chan func())}
	go func() {
		// Without an unlock, the thread ends with this goroutine.
		runtime.LockOSThread()
		for call := range n.calls {
			call()
		}
	}()
	if err := n.inside(n.create); err != nil {
		n.close()
		return nil, fmt.Errorf("can't create a network namespace: %w", err)
	}
	return n, nil
}

func (n *namespace) inside(call func() error) error {
	result := make(chan error)
	n.calls <- func() { result <- call() }
	return <-result
}

func (n *namespace) create() (err error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	if n.file, err = os.Open("/proc/thread-self/ns/net"); err != nil {
		return err
	}
	_, err = os.Stat("/proc/sys/net/ipv6")
	n.hasIPv6 = err == nil
	for _, setting := range namespaceSettings {
		if err := sysctl(setting); err != nil {
			return err
		}
	}
	if n.links, err = netlink.NewHandle(unix.NETLINK_ROUTE); err != nil {
		return err
	}
	// The first default route points to the loopback device. Otherwise a TCP reset that belongs to no socket would leave by
	// the default route of some wire, and reach the wrong guest.
	loopback := &netlink.Device{Index: 1}
	return errors.Join(n.links.LinkSetUp(loopback),
		n.links.RouteAdd(&netlink.Route{LinkIndex: loopback.Index, Dst: everyIPv4, Scope: netlink.SCOPE_LINK}))
}

func (n *namespace) close() {
	close(n.calls)
	n.file.Close()
	if n.links != nil {
		n.links.Close()
	}
}

// sysctl applies NAME=VALUE below /proc/sys/net, in the thread's namespace. A kernel may not have IPv6.
func sysctl(setting string) error {
	name, value, _ := strings.Cut(setting, "=")
	err := os.WriteFile("/proc/sys/net/"+name, []byte(value), 0)
	if errors.Is(err, fs.ErrNotExist) && strings.HasPrefix(name, "ipv6/") {
		return nil
	}
	return err
}

// serve gives a device in the namespace the metadata addresses, and returns listeners that are bound to that device. Responses
// are routed to a permanent neighbour entry with the NIC's MAC address, so the kernel need not resolve the guest's address.
func (n *namespace) serve(name string, mac net.HardwareAddr) (listeners []net.Listener, err error) {
	device, err := n.links.LinkByName(name)
	if err != nil {
		return nil, err
	}
	if err := n.links.LinkSetUp(device); err != nil {
		return nil, err
	}
	index := device.Attrs().Index
	add := func(family int, address, nextHop net.IP, guests *net.IPNet, wildcard unix.Sockaddr) error {
		if err := errors.Join(
			n.links.AddrAdd(device, &netlink.Addr{IPNet: netlink.NewIPNet(address), Flags: unix.IFA_F_NODAD}),
			n.links.NeighAdd(&netlink.Neigh{LinkIndex: index, IP: nextHop, HardwareAddr: mac, State: netlink.NUD_PERMANENT}),
			n.links.RouteAdd(&netlink.Route{LinkIndex: index, Dst: guests, Gw: nextHop, Priority: index, Flags: unix.RTNH_F_ONLINK}),
		); err != nil {
			return err
		}
		return n.inside(func() error {
			listener, err := listen(family, index, wildcard)
			if err == nil {
				listeners = append(listeners, listener)
			}
			return err
		})
	}
	err = add(unix.AF_INET, metadataIPv4, net.ParseIP("169.254.0.1"), everyIPv4, &unix.SockaddrInet4{Port: httpPort})
	if err == nil && n.hasIPv6 {
		err = add(unix.AF_INET6, metadataIPv6, net.ParseIP("fe80::1"), linkLocal, &unix.SockaddrInet6{Port: httpPort})
	}
	return listeners, err
}

// listen uses system calls directly, because net.Listen can't set the backlog.
func listen(family, device int, address unix.Sockaddr) (net.Listener, error) {
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "listener")
	defer file.Close()
	options := [][3]int{
		{unix.SOL_SOCKET, unix.SO_BINDTOIFINDEX, device},
		{unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBufferBytes},
		{unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, unacknowledgedMs},
	}
	if family == unix.AF_INET6 {
		options = append(options, [3]int{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 1})
	}
	for _, option := range options {
		if err := unix.SetsockoptInt(fd, option[0], option[1], option[2]); err != nil {
			return nil, err
		}
	}
	if err := unix.Bind(fd, address); err != nil {
		return nil, err
	}
	if err := unix.Listen(fd, listenBacklog); err != nil {
		return nil, err
	}
	return net.FileListener(file)
}
