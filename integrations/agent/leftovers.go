package agent

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"metad/integrations/agent/config"
	"metad/integrations/agent/state"
)

// The agent writes a new file as a hidden, staged copy before it renames it. This file removes the copies that a crash has left.

const (
	// os.CreateTemp appends a random number to it.
	stagedSuffix   = ".staged"
	rejectedSuffix = ".rejected"
	// Leaves space for a suffix, within the 255 bytes of a file name.
	maxHiddenBytes = 230
)

var (
	// Also matches the staged copies of confd and of release 0.5.0, which append only the number. A short number or a date is
	// more likely someone else's file.
	anyStagedSuffix = regexp.MustCompile(`^(\.staged\d+|\d{5,10})$`)
	dateSuffix      = regexp.MustCompile(`^20\d\d[01]\d[0-3]\d$`)
)

// hiddenName returns the start of the names of a destination's staged and rejected copies.
func hiddenName(dest string) string {
	name := "." + filepath.Base(dest)
	if len(name) > maxHiddenBytes {
		name = fmt.Sprintf(".%x", sha256.Sum256([]byte(name)))
	}
	return filepath.Join(filepath.Dir(dest), name)
}

// cleanUpAtStart calls removeLeftovers at the start. If another agent process has locked the files, Agent.updateFiles calls it
// later.
func (a *Agent) cleanUpAtStart() {
	if lock, isAcquired := a.locks.take(state.Writing, realDests(a.targets)); isAcquired {
		defer state.Release(lock)
		a.removeLeftovers()
	}
}

// removeLeftovers removes the staged copies of earlier agent processes, which may contain secrets. The caller has locked the
// targets.
func (a *Agent) removeLeftovers() {
	if a.areLeftoversRemoved || a.settings.DryRun {
		return
	}
	a.areLeftoversRemoved = true
	listings := map[string][]os.DirEntry{}
	for _, t := range a.targets {
		a.removeCopies(t.Dest, listings)
	}
	// These destinations have no resource any more, or belong to an agent process with another conf.d.
	for _, dest := range a.staged.Saved() {
		if lock, err := a.locks.Take(state.Writing, []string{config.RealDest(dest)}); err == nil {
			a.removeCopies(dest, map[string][]os.DirEntry{})
			state.Release(lock)
		}
	}
}

func (a *Agent) removeCopies(dest string, listings map[string][]os.DirEntry) {
	folder, prefix := filepath.Split(hiddenName(dest))
	if _, isListed := listings[folder]; !isListed {
		entries, _ := os.ReadDir(folder)
		listings[folder] = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.Name()[0] != '.' || !e.Type().IsRegular() })
	}
	for _, entry := range listings[folder] {
		suffix, isOwn := strings.CutPrefix(entry.Name(), prefix)
		name := folder + entry.Name()
		isStaged := anyStagedSuffix.MatchString(suffix) && !dateSuffix.MatchString(suffix)
		isCopy := isOwn && (isStaged || (suffix == rejectedSuffix && !a.settings.KeepStageFile))
		if !isCopy || slices.ContainsFunc(a.targets, func(t *target) bool { return t.Dest == name }) {
			continue
		}
		if err := os.Remove(name); err == nil {
			a.log.Info("removed a temporary file left by an earlier run", "file", name)
		} else if !os.IsNotExist(err) {
			a.log.Warn("cannot remove a temporary file left by an earlier run", "error", err)
		}
	}
	_ = a.staged.Remove(dest)
}
