package state

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"metad/integrations/internal/durable"
)

// The files that identify this machine. A clone gets a new machine ID if its image was prepared for cloning, and always gets a
// new UUID from its hypervisor.
var identityFiles = []string{"/etc/machine-id", "/sys/class/dmi/id/product_uuid"}

// Registration remembers that the nodes have known this machine as a registered host, and not only by its address range. So the
// agent notices when that host is removed. The file identifies the machine, so that a clone does not inherit it. An operator may
// remove the file.
type Registration struct {
	File    string
	machine string
	// Set if the file could not be written.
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
		// A container may have neither file, so use its host name.
		name, _ := os.Hostname()
		identity = []byte(name)
	}
	return &Registration{File: filepath.Join(folder, "registered"), machine: fmt.Sprintf("%x\n", sha256.Sum256(identity))}
}

// Exists tells whether this machine has been registered. It reads the file each time. A file that is unreadable or incomplete,
// as after a crash, is considered this machine's.
func (r *Registration) Exists() bool {
	_, err := os.Stat(r.File)
	content, _ := os.ReadFile(r.File)
	isOfOtherMachine := bytes.HasSuffix(content, []byte("\n")) && string(content) != r.machine
	return r.isUnsaved || err == nil && !isOfOtherMachine
}

// Save records the registration. If the file can't be written, only the first call returns an error.
func (r *Registration) Save() error {
	if content, _ := os.ReadFile(r.File); r.isUnsaved || string(content) == r.machine {
		return nil
	}
	err := durable.WriteFile(r.File, []byte(r.machine))
	r.isUnsaved = err != nil
	return err
}
