package assignment

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"

	"metad/integrations/gateway/background"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/relay"
	"metad/integrations/internal/durable"
)

// Files are the paths of a Follower's state. Assignment must survive a reboot. Bindings must not, because it has device indexes.
type Files struct{ Assignment, Bindings string }

type assignmentFile struct {
	// A hypervisor that is set up under another name must not go on with this assignment.
	Gateway string `json:"gateway"`
	relay.Assignment
}

// stored is the content of the files. The assignment is nil until they have been read.
type stored struct {
	assignment *relay.Assignment
	bindings   bindings
	err        error
}

// load fails for a damaged file. Without its content, the gateway could take an old tap for a new one, or miss a restore.
func (f Files) load(c *config.Config) (s stored) {
	var file assignmentFile
	if s.err = readJSON(f.Assignment, &file); s.err == nil && len(c.ManagedBridges) > 0 {
		s.err = readJSON(f.Bindings, &s.bindings)
	}
	if file.Gateway != c.Name {
		file = assignmentFile{}
	}
	if s.err == nil {
		s.assignment = &file.Assignment
	}
	return s
}

// save writes the bindings first. After a crash, a tap without a binding is treated as newer than the stored assignment.
func (f Files) save(gateway string, last, next stored) stored {
	if !maps.Equal(last.bindings, next.bindings) {
		if last.err = writeJSON(f.Bindings, next.bindings); last.err != nil {
			return last
		}
	}
	if last.assignment != next.assignment {
		if next.err = writeJSON(f.Assignment, assignmentFile{gateway, *next.assignment}); next.err != nil {
			next.assignment = last.assignment
		}
	}
	return next
}

func readJSON(path string, value any) error {
	text, err := background.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && json.Unmarshal(text, value) != nil {
		return fmt.Errorf("%s is damaged; delete it", path)
	}
	return err
}

func writeJSON(path string, value any) error {
	text, _ := json.Marshal(value)
	return durable.ReplaceFile(path, text)
}
