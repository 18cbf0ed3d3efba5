package discovery

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"metad/integrations/gateway/background"
)

const holdersFile = "holders.json"

// holders maps each NIC name (MAC@network) to the index of the tap that had it first. If two taps have the same name, only the
// holder is served. The lower index is not always the first, because an old tap can move into a network later.
type holders map[string]int

// loadHolders returns nil for a missing or damaged file. Among duplicates, the tap with the lower index then wins.
func loadHolders(runFolder string) (h holders) {
	if text, err := background.ReadFile(filepath.Join(runFolder, holdersFile)); err != nil || json.Unmarshal(text, &h) != nil {
		return nil
	}
	return h
}

// markDuplicates marks a NIC as unserved if another tap holds its name, and returns the new holders. The NICs must be sorted
// by index. A holder keeps its name until it is deleted or gets another name, even while it is not served, as during a move
// between bridges. Otherwise a clone of its VM could take the name. isIncomplete says that a folder hangs, so a
// holder's MAC address may be unknown for now.
func (h holders) markDuplicates(nics []NIC, isIncomplete bool) holders {
	byIndex, next := make(map[int]NIC, len(nics)), holders{}
	for _, nic := range nics {
		byIndex[nic.Index] = nic
	}
	for name, index := range h {
		nic, exists := byIndex[index]
		isUnservedForNow := nic.State != Served && strings.HasPrefix(name, nic.MAC+"@")
		isUnidentified := nic.MAC == "" && (isIncomplete || nic.Source != "" && nic.State == Unserved)
		if exists && (nic.Name() == name || isUnservedForNow || isUnidentified) {
			next[name] = index
		}
	}
	for i, nic := range nics {
		if nic.State != Served {
			continue
		}
		if holder, isTaken := next[nic.Name()]; !isTaken {
			next[nic.Name()] = nic.Index
		} else if holder != nic.Index {
			nics[i].MarkUnserved("%s already uses this MAC address in the network %s", byIndex[holder].Tap, nic.Network)
			if byIndex[holder].NewNetwork != "" {
				nics[i].Reason += "; that tap is not served because its network changed, but the MAC address stays reserved for it until its VM stops or the tap is served in another network"
			}
		}
	}
	return next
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
