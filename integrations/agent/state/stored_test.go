package state

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"metad/integrations/internal/releases"
)

func expectMarker(t *testing.T, m *Markers, dest string) {
	t.Helper()
	if !m.Has(dest) || !slices.Contains(m.Saved(), dest) {
		t.Errorf("%s is missing from %q", dest, m.Saved())
	}
}

func TestADueReloadOfEachReleaseStaysDue(t *testing.T) {
	releases.Each(t, "agent/state", func(t *testing.T, folder string) {
		expectMarker(t, DueReloads(folder), "/srv/app/failed.conf")
	})
}

// The agents that store a registration also store the other files.
func TestTheStateFolderOfEachReleaseIsRead(t *testing.T) {
	real := identityFiles
	t.Cleanup(func() { identityFiles = real })
	identityFiles = []string{filepath.Join(t.TempDir(), "machine-id")}
	if err := os.WriteFile(identityFiles[0], []byte("0123456789abcdef0123456789abcdef\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	releases.Each(t, "agent/state/registered", func(t *testing.T, file string) {
		folder := filepath.Dir(file)
		// Release 0.6.0 has no one-off reloads, so it stored a due reload.
		if filepath.Base(t.Name()) == "0.6.0" {
			expectMarker(t, DueReloads(folder), "/srv/app/one-off.conf")
		} else {
			expectMarker(t, StartedReloads(folder), "/srv/app/one-off.conf")
		}
		expectMarker(t, Staged(folder), "/srv/app/crashed.conf")
		if count := (Stops{folder}).Count("/srv/app/stopped.conf"); count != 1 {
			t.Errorf("counted %d stops", count)
		}
		if !NewRegistration(folder).Exists() {
			t.Error("the registration is lost")
		}
	})
}
