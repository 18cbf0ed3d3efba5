// Package state has what one process of the agent leaves on disk for later ones, and the locks between simultaneous ones.
package state

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"metad/integrations/internal/durable"
)

// Markers is a set of destinations. Each has a file in the state folder, so the set survives a restart. If the folder can't be
// written, a change is kept in memory until the agent exits.
type Markers struct {
	folder, prefix string
	// Whether an addition must survive a power failure.
	isDurable bool
	// The changes that could not be written to the folder.
	unsaved map[string]bool
}

// DueReloads has the destinations that were replaced and not reloaded yet. Release 0.5.0 wrote the same files.
func DueReloads(folder string) *Markers {
	return &Markers{folder, "reload-", true, map[string]bool{}}
}

// StartedReloads has the destinations whose one-off reload (`reload_retry = false`) has started, and has no known outcome yet.
func StartedReloads(folder string) *Markers {
	return &Markers{folder, "started-", true, map[string]bool{}}
}

// Staged has the destinations that may have a staged copy beside them.
func Staged(folder string) *Markers {
	return &Markers{folder, "staged-", false, map[string]bool{}}
}

// Pacing has names instead of destinations: what the agent must remember about its reload slot.
func Pacing(folder string) *Markers {
	return &Markers{folder, "pacing-", true, map[string]bool{}}
}

// Has also sees the changes of other agent processes.
func (m *Markers) Has(dest string) bool {
	if has, isUnsaved := m.unsaved[dest]; isUnsaved {
		return has
	}
	_, err := os.Stat(m.File(dest))
	return err == nil
}

// Add returns an error if a restart would forget the destination.
func (m *Markers) Add(dest string) error {
	err := write(m.File(dest), dest+"\n")
	if err == nil && m.isDurable {
		err = durable.SyncFolder(m.folder)
	}
	return m.note(dest, true, err)
}

// Remove returns an error if a restart would bring the destination back.
func (m *Markers) Remove(dest string) error {
	err := os.Remove(m.File(dest))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		err = nil
	}
	return m.note(dest, false, err)
}

func (m *Markers) note(dest string, has bool, err error) error {
	delete(m.unsaved, dest)
	if err != nil {
		m.unsaved[dest] = has
	}
	return err
}

// Saved lists the destinations that have a marker file.
func (m *Markers) Saved() (dests []string) {
	entries, _ := os.ReadDir(m.folder)
	for _, entry := range entries {
		if name := filepath.Join(m.folder, entry.Name()); strings.HasPrefix(entry.Name(), m.prefix) {
			content, _ := os.ReadFile(name)
			if dest := strings.TrimSuffix(string(content), "\n"); m.File(dest) == name {
				dests = append(dests, dest)
			}
		}
	}
	return dests
}

// File returns the name of the destination's marker.
func (m *Markers) File(dest string) string {
	return fileOf(m.folder, m.prefix, dest)
}

func fileOf(folder, prefix, dest string) string {
	return filepath.Join(folder, fmt.Sprintf("%s%x", prefix, sha256.Sum256([]byte(dest))))
}

func write(name, content string) error {
	if err := durable.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	return os.WriteFile(name, []byte(content), 0o600)
}
