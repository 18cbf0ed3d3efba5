package assignment

import (
	"path/filepath"
	"testing"

	"metad/integrations/gateway/config"
	"metad/integrations/internal/releases"
)

func TestTheAssignmentOfEachReleaseIsLoaded(t *testing.T) {
	releases.Each(t, "gateway/state/assignment.json", func(t *testing.T, file string) {
		files := Files{file, filepath.Join(file, "../../run/bindings.json")}
		s := files.load(&config.Config{Name: "hv1", ManagedBridges: config.Patterns{"tn-*"}})
		if s.err != nil {
			t.Fatal(s.err)
		}
		releases.ExpectIntact(t, releases.Read(t, file), assignmentFile{"hv1", *s.assignment})
		releases.ExpectIntact(t, releases.Read(t, files.Bindings), s.bindings)
	})
}
