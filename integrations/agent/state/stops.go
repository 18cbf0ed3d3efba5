package state

import (
	"os"
	"strconv"
)

// Stops counts how often the agent was stopped while a reload command ran. That reveals a command which restarts the agent, and
// would otherwise run again after each restart. Each destination file has a counter, stored as a file in Folder.
type Stops struct {
	Folder string
}

// Count returns 0 if the counter can't be read. That is harmless: without a working state folder, no reload is due after a
// restart.
func (s Stops) Count(dest string) int {
	content, _ := os.ReadFile(s.File(dest))
	count, _ := strconv.Atoi(string(content))
	return count
}

// Add counts one more stop during the destination's reload.
func (s Stops) Add(dest string) {
	_ = write(s.File(dest), strconv.Itoa(s.Count(dest)+1))
}

// Clear resets the destination's counter to 0.
func (s Stops) Clear(dest string) {
	_ = os.Remove(s.File(dest))
}

// File returns the name of the destination's counter.
func (s Stops) File(dest string) string {
	return fileOf(s.Folder, "stops-", dest)
}
