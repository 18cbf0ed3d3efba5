package gateway

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file keeps the service from changing files. systemd's ProtectSystem covers only what is mounted at the start, and
// Proxmox mounts /etc/pve later. Landlock also covers later mounts, but Proxmox's kernels need a boot option to turn it on.

const writeAccess = unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_REMOVE_DIR | unix.LANDLOCK_ACCESS_FS_REMOVE_FILE |
	unix.LANDLOCK_ACCESS_FS_MAKE_CHAR | unix.LANDLOCK_ACCESS_FS_MAKE_DIR | unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_MAKE_SOCK |
	unix.LANDLOCK_ACCESS_FS_MAKE_FIFO | unix.LANDLOCK_ACCESS_FS_MAKE_BLOCK | unix.LANDLOCK_ACCESS_FS_MAKE_SYM

// The first version of Landlock that can forbid truncate(2).
const truncateVersion = 3

// confineService acts only under systemd, which has created the folders. Like dropSysAdmin, it waits for all threads.
func confineService(runFolder string, log *slog.Logger) {
	if os.Getenv("RUNTIME_DIRECTORY") != runFolder {
		return
	}
	// The wires need /proc/sys/net, which differs between namespaces. The unit protects the rest of /proc/sys.
	if err := writeOnlyBelow(runFolder, stateFile(""), "/proc"); err != nil {
		log.Warn(landlockWarning(err), "error", err)
	}
}

func landlockWarning(err error) string {
	const warning = "can't use Landlock, so this service can write to file systems that are mounted later, such as /etc/pve"
	if !errors.Is(err, unix.EOPNOTSUPP) {
		return warning
	}
	return warning + "; this kernel has Landlock turned off, which is the default on Proxmox; to turn it on, boot with the " +
		"kernel option lsm=landlock,LIST, where LIST is the content of /sys/kernel/security/lsm"
}

func writeOnlyBelow(folders ...string) error {
	attributes := unix.LandlockRulesetAttr{Handled_access_fs: writeAccess}
	if version, _, _ := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION); int(version) >= truncateVersion {
		attributes.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}
	ruleset, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&attributes)), unsafe.Sizeof(attributes), 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(ruleset))
	for _, folder := range folders {
		if err := allowBelow(ruleset, folder, attributes.Handled_access_fs); err != nil {
			return fmt.Errorf("%s: %w", folder, err)
		}
	}
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_LANDLOCK_RESTRICT_SELF, ruleset, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

func allowBelow(ruleset uintptr, folder string, access uint64) error {
	fd, err := unix.Open(folder, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	rule := unix.LandlockPathBeneathAttr{Allowed_access: access, Parent_fd: int32(fd)}
	if _, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, ruleset, unix.LANDLOCK_RULE_PATH_BENEATH, uintptr(unsafe.Pointer(&rule)), 0, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
