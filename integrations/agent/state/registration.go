package state

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

// A clone of an image gets another machine ID if the image was prepared, and another UUID from its hypervisor in any case.
var identityFiles = []string{"/etc/machine-id", "/sys/class/dmi/id/product_uuid"}

// Registration remembers that this machine has had a grant of its own. Its file names the machine, so that a clone does
// not inherit it. An operator may remove the file.
type Registration struct {
	File    string
	machine string
	// Set if the folder has refused the file.
	isUnsaved bool
}

// NewRegistration changes no file.
func NewRegistration(folder string) *Registration {
	var identity []byte
	for _, name := range identityFiles {
		content, _ := os.ReadFile(name)
		identity = append(identity, bytes.TrimSpace(content)...)
	}
	if len(identity) == 0 {
		// A container may have nothing else.
		name, _ := os.Hostname()
		identity = []byte(name)
	}
	return &Registration{File: filepath.Join(folder, "registered"), machine: fmt.Sprintf("%x\n", sha256.Sum256(identity))}
}

// Exists reads the file.
func (r *Registration) Exists() bool {
	content, _ := os.ReadFile(r.File)
	return r.isUnsaved || string(content) == r.machine
}

// Save returns an error if a restart would forget the registration. It does so only once.
func (r *Registration) Save() error {
	if r.Exists() {
		return nil
	}
	err := write(r.File, r.machine)
	if err == nil {
		err = syncFile(r.File)
	}
	if err == nil {
		err = SyncFolder(filepath.Dir(r.File))
	}
	r.isUnsaved = err != nil
	return err
}
