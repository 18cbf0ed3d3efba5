package gateway

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"metad/integrations/internal/durable"
)

// This file has the gateway's dealings with systemd and with Linux capabilities.

const (
	gatewayUnit = "metad-gateway.service"
	guardUnit   = "metad-gateway-guard.service"
)

// dropSysAdmin gives up CAP_SYS_ADMIN, which is needed only to create the namespace. Call it before serving any guest.
func dropSysAdmin() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return fmt.Errorf("can't read the capabilities: %w", err)
	}
	const others = ^uint32(1 << unix.CAP_SYS_ADMIN)
	sets[0].Effective &= others
	sets[0].Permitted &= others
	sets[0].Inheritable &= others
	_, _, errno := syscall.AllThreadsSyscall(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets[0])), 0)
	// A build with cgo can't reach all threads. Releases are built without it.
	if errno != 0 && errno != unix.ENOTSUP {
		return fmt.Errorf("can't drop CAP_SYS_ADMIN: %w", errno)
	}
	return nil
}

// NotifySystemd tells systemd that the service has started, if systemd is waiting for that.
func NotifySystemd() error {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return nil
	}
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write([]byte("READY=1"))
	return err
}

func hasSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

func systemctl(args ...string) error {
	if output, err := exec.Command("systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w\n%s", strings.Join(args, " "), err, strings.TrimSpace(string(output)))
	}
	return nil
}

// changeUnits runs `systemctl enable` or `disable`, and syncs the links that systemctl has changed.
func changeUnits(args ...string) error {
	err := systemctl(args...)
	folders, _ := filepath.Glob("/etc/systemd/system/*.wants")
	for _, folder := range folders {
		err = errors.Join(err, durable.SyncFolder(folder), durable.SyncFolder(filepath.Dir(folder)))
	}
	return err
}
