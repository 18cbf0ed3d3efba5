package agent

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"metad/integrations/agent/config"
	"metad/integrations/agent/state"
)

// The random number that os.CreateTemp appends. A short one is more likely the name of someone else's file.
var stagedSuffix = regexp.MustCompile(`^\d{5,10}$`)

const rejectedSuffix = ".rejected"

func hiddenName(dest string) string {
	return filepath.Join(filepath.Dir(dest), "."+filepath.Base(dest))
}

// tidyUp removes the leftovers at a start. If another run has the files, Agent.updateFiles does so later.
func (a *Agent) tidyUp() {
	if lock, isTaken := a.locks.take(state.Writing, realDests(a.targets)); isTaken {
		defer state.Release(lock)
		a.removeLeftovers()
	}
}

// removeLeftovers removes the staged copies of earlier runs, which may contain secrets. The caller has locked the targets.
func (a *Agent) removeLeftovers() {
	if a.isTidy || a.settings.DryRun {
		return
	}
	a.isTidy = true
	listings := map[string][]os.DirEntry{}
	for _, t := range a.targets {
		a.removeCopies(t.Dest, listings)
	}
	// These destinations have no resource any more, or belong to a run with another conf.d.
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
		isCopy := isOwn && (stagedSuffix.MatchString(suffix) || (suffix == rejectedSuffix && !a.settings.KeepStageFile))
		if !isCopy || slices.ContainsFunc(a.targets, func(t *target) bool { return t.Dest == name }) {
			continue
		}
		if err := os.Remove(name); err == nil {
			a.log.Info("removed a staged copy of an earlier run", "file", name)
		} else if !os.IsNotExist(err) {
			a.log.Warn("cannot remove a staged copy of an earlier run", "error", err)
		}
	}
	_ = a.staged.Remove(dest)
}
