package agent

import (
	"bytes"
	"syscall"
)

// The extended attributes that a replaced file keeps. Others, such as file capabilities and IMA hashes, are valid only for
// the old content.
const (
	selinuxLabel = "security.selinux"
	posixACL     = "system.posix_acl_access"
)

// Linux limits the value of an extended attribute to this size.
const maxXattrBytes = 64 << 10

// copyXattr gives `to` the attribute of `from`. If `from` exists and has no ACL, it removes the ACL that `to` has inherited
// from its folder, which could let more users read the file.
func copyXattr(from, to, name string) error {
	wanted, err := readXattr(from, name)
	if err == syscall.ENOENT {
		return nil
	}
	// SELinux may forbid setting a label even if it does not change.
	switch present, _ := readXattr(to, name); {
	case err != nil || bytes.Equal(present, wanted):
		return err
	case wanted != nil:
		err := syscall.Setxattr(to, name, wanted, 0)
		// A container may not set labels, but its new file usually differs only in the SELinux user, which grants no access.
		_, wantedRest, _ := bytes.Cut(wanted, []byte(":"))
		if name == selinuxLabel && len(wantedRest) > 0 && bytes.HasSuffix(present, wantedRest) {
			return nil
		}
		return err
	case name == posixACL:
		return syscall.Removexattr(to, name)
	}
	return nil
}

// readXattr returns nil if the file does not have the attribute.
func readXattr(file, name string) ([]byte, error) {
	value := make([]byte, maxXattrBytes)
	switch size, err := syscall.Getxattr(file, name, value); err {
	case nil:
		return value[:size], nil
	case syscall.ENODATA, syscall.ENOTSUP:
		return nil, nil
	default:
		return nil, err
	}
}
