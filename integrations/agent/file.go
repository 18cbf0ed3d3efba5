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
)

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
	return other != nil && f.attributes == other.attributes && bytes.Equal(f.content, other.content)
}

// stage writes the file beside its destination, because a rename is atomic only within one file system.
func (f file) stage(dest string) (staged string, err error) {
	if err := os.MkdirAll(filepath.Dir(dest), 0o755); err != nil {
		return "", err
	}
	out, err := os.CreateTemp(filepath.Dir(dest), "."+filepath.Base(dest))
	if err != nil {
		return "", err
	}
	if err := f.writeAndClose(out); err != nil {
		return "", errors.Join(err, os.Remove(out.Name()))
	}
	return out.Name(), nil
}

func (f file) writeAndClose(out *os.File) error {
	defer out.Close()
	if err := out.Chown(f.uid, f.gid); err != nil {
		return err
	}
	if err := out.Chmod(f.mode); err != nil {
		return err
	}
	if _, err := out.Write(f.content); err != nil {
		return err
	}
	if err := out.Truncate(int64(len(f.content))); err != nil {
		return err
	}
	return out.Sync()
}

func (f file) install(staged, dest string) error {
	err := os.Rename(staged, dest)
	if errors.Is(err, syscall.EBUSY) {
		// The destination is a mount point, as in a container. It can only be overwritten.
		out, err := os.OpenFile(dest, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return f.writeAndClose(out)
	}
	if err != nil {
		return err
	}
	return syncFolder(filepath.Dir(dest))
}

func syncFolder(name string) error {
	folder, err := os.Open(name)
	if err != nil {
		return err
	}
	defer folder.Close()
	// Some file systems can't sync a folder.
	if err := folder.Sync(); !errors.Is(err, syscall.EINVAL) {
		return err
	}
	return nil
}

func rejectedName(dest string) string {
	return filepath.Join(filepath.Dir(dest), "."+filepath.Base(dest)+".rejected")
}
