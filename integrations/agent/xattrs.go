package agent

import (
	"bytes"
	"errors"
	"fmt"
	"syscall"
)

// The extended attributes that a replaced file keeps: its SELinux label and its POSIX ACL. Other attributes, such as file
// capabilities and IMA hashes, are valid only for the old content.
var keptXattrs = []string{"security.selinux", "system.posix_acl_access"}

// Linux limits the value of an extended attribute to this size.
const maxXattrBytes = 64 << 10

func copyXattrs(from, to string) (failures error) {
	for _, name := range keptXattrs {
		wanted, err := readXattr(from, name)
		// SELinux may forbid setting a label even if it does not change.
		if present, _ := readXattr(to, name); wanted != nil && !bytes.Equal(present, wanted) {
			err = syscall.Setxattr(to, name, wanted, 0)
		}
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", name, err))
		}
	}
	return failures
}

// readXattr returns nil if the file or the attribute does not exist.
func readXattr(file, name string) ([]byte, error) {
	value := make([]byte, maxXattrBytes)
	switch size, err := syscall.Getxattr(file, name, value); err {
	case nil:
		return value[:size], nil
	case syscall.ENOENT, syscall.ENODATA, syscall.ENOTSUP:
		return nil, nil
	default:
		return nil, err
	}
}
