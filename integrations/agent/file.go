package agent

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"metad/integrations/agent/render"
	"metad/integrations/internal/durable"
)

// file is the content, mode and owner of a destination file.
type file struct {
	content []byte
	attributes
}

type attributes struct {
	mode     fs.FileMode
	uid, gid int
}

func (a attributes) String() string {
	return fmt.Sprintf("mode %04o, owner %d:%d", a.mode.Perm(), a.uid, a.gid)
}

// readDestination returns nil if the file is missing.
func readDestination(name string) (*file, error) {
	stat, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !stat.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", name)
	case stat.Size() > render.MaxBytes:
		return nil, fmt.Errorf("%s is larger than %d MiB", name, render.MaxBytes>>20)
	}
	owner := stat.Sys().(*syscall.Stat_t)
	content, err := os.ReadFile(name)
	return &file{content, attributes{stat.Mode(), int(owner.Uid), int(owner.Gid)}}, err
}

func (f file) equals(other *file) bool {
	return f.hasContentOf(other) && f.attributes == other.attributes
}

func (f file) hasContentOf(other *file) bool {
	return other != nil && bytes.Equal(f.content, other.content)
}

// stage writes the file beside its destination, because a rename is atomic only within one file system.
func (f file) stage(dest string) (staged string, err error) {
	if err := durable.MkdirAll(filepath.Dir(dest), 0o755); err != nil {
		return "", err
	}
	out, err := os.CreateTemp(filepath.Dir(dest), filepath.Base(hiddenName(dest))+stagedSuffix+"*")
	if err != nil {
		return "", err
	}
	// Copy the ACL before the mode is set, because setting an ACL changes the mode. With another ACL or label, the same mode
	// could give others access.
	for _, name := range []string{selinuxLabel, posixACL} {
		if err := copyXattr(dest, out.Name(), name); err != nil {
			err = fmt.Errorf("cannot copy the attribute %s of %s: %w; let the agent set it, or delete the file", name, dest, err)
			return "", errors.Join(err, out.Close(), os.Remove(out.Name()))
		}
	}
	if err := f.writeAndClose(out); err != nil {
		return "", errors.Join(err, os.Remove(out.Name()))
	}
	return out.Name(), nil
}

func (f file) writeAndClose(out *os.File) error {
	defer out.Close()
	return f.write(out)
}

func (f file) write(out *os.File) error {
	if err := out.Chown(f.uid, f.gid); err != nil {
		return err
	}
	if err := out.Chmod(f.mode); err != nil {
		return err
	}
	if _, err := out.WriteAt(f.content, 0); err != nil {
		return err
	}
	if err := out.Truncate(int64(len(f.content))); err != nil {
		return err
	}
	return out.Sync()
}

// install renames the staged copy to the destination, which is atomic. If the destination is a mount point, as in a
// container, it falls back to overwrite.
func (f file) install(staged, dest string, old *file) error {
	err := os.Rename(staged, dest)
	if errors.Is(err, syscall.EBUSY) && old != nil {
		// A rename can't replace a mount point.
		return f.overwrite(dest, *old)
	}
	return err
}

// overwrite writes the destination in place. That is not atomic: a reader may see, and a crash may leave, a mix of both
// contents. After an error, it tries to restore the old file.
func (f file) overwrite(dest string, old file) error {
	out, err := os.OpenFile(dest, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer out.Close()
	// Grow the file first, so that a full disk fails before any old byte is overwritten. Pad with newlines, not with the new
	// content, which may be secret while the file has its old mode.
	if size := len(old.content); len(f.content) > size {
		_, err := out.WriteAt(bytes.Repeat([]byte("\n"), len(f.content)-size), int64(size))
		if err == nil {
			err = out.Sync()
		}
		if err != nil {
			return errors.Join(err, out.Truncate(int64(size)))
		}
	}
	if err := f.write(out); err != nil {
		// Restore the old content separately: old.write sets the owner and the mode first, and that may be the step that
		// fails.
		_, writeErr := out.WriteAt(old.content, 0)
		return errors.Join(err, writeErr, out.Truncate(int64(len(old.content))), old.write(out))
	}
	return nil
}

// fingerprint changes whenever a file is written or replaced. That of a missing file is zero.
type fingerprint struct {
	inode          uint64
	size, modified int64
}

func fingerprintOf(name string) fingerprint {
	stat, err := os.Stat(name)
	if err != nil {
		return fingerprint{}
	}
	return fingerprint{stat.Sys().(*syscall.Stat_t).Ino, stat.Size(), stat.ModTime().UnixNano()}
}
