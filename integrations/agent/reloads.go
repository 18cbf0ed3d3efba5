package agent

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// dueReloads knows the destinations that were replaced and not reloaded yet. Each has a file in the folder, so it is
// known after a restart. If the folder fails, it is still known until then.
type dueReloads struct {
	folder string
	// By destination: whether its reload is due. This wins over the folder.
	known map[string]bool
}

func (d *dueReloads) has(dest string) bool {
	if isDue, isKnown := d.known[dest]; isKnown {
		return isDue
	}
	_, err := os.Stat(d.marker(dest))
	return err == nil
}

func (d *dueReloads) add(dest string) error {
	d.known[dest] = true
	if err := os.MkdirAll(d.folder, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(d.marker(dest), []byte(dest+"\n"), 0o600); err != nil {
		return err
	}
	return syncFolder(d.folder)
}

func (d *dueReloads) remove(dest string) error {
	if err := os.Remove(d.marker(dest)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.known[dest] = false
		return err
	}
	// Another run may leave a reload due.
	delete(d.known, dest)
	return nil
}

func (d *dueReloads) marker(dest string) string {
	return filepath.Join(d.folder, fmt.Sprintf("reload-%x", sha256.Sum256([]byte(dest))))
}
