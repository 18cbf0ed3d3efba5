package discovery

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
)

const holdersFile = "holders.json"

// holders knows which device has each name. The order of indexes would not do: an old tap can move into a network.
type holders struct {
	path           string
	current, saved map[string]int
}

func loadHolders(runFolder string) holders {
	h := holders{path: filepath.Join(runFolder, holdersFile)}
	// Without the file, the older device wins.
	if text, err := os.ReadFile(h.path); err == nil && json.Unmarshal(text, &h.saved) == nil {
		h.current = h.saved
	}
	return h
}

// refuseDuplicates takes NICs in the order of their indexes.
func (h *holders) refuseDuplicates(nics []NIC) {
	winners := map[string]NIC{}
	for _, nic := range nics {
		if _, taken := winners[nic.Name()]; nic.State == Served && (!taken || h.current[nic.Name()] == nic.Index) {
			winners[nic.Name()] = nic
		}
	}
	h.current = make(map[string]int, len(winners))
	for i, nic := range nics {
		if nic.State != Served {
			continue
		}
		winner := winners[nic.Name()]
		h.current[nic.Name()] = winner.Index
		if winner.Index != nic.Index {
			nics[i].Refuse("%s had this MAC address in %s first", winner.Tap, nic.Network)
		}
	}
}

func (h *holders) save() error {
	if maps.Equal(h.current, h.saved) {
		return nil
	}
	err := writeJSON(h.path, h.current)
	if err == nil {
		h.saved = h.current
	}
	return err
}

// writeJSON replaces a file in one step. The folder is in memory, so there is nothing to sync.
func writeJSON(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".new")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if _, err := file.Write(text); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}
