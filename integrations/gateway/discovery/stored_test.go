package discovery

import (
	"path/filepath"
	"testing"

	"metad/integrations/internal/releases"
)

func TestTheHoldersAndAttachmentsOfEachReleaseAreLoaded(t *testing.T) {
	releases.Each(t, "gateway/run/holders.json", func(t *testing.T, file string) {
		run := filepath.Dir(file)
		loaded := loadHolders(run)
		releases.ExpectIntact(t, releases.Read(t, file), loaded)
		stored := releases.Read(t, filepath.Join(attachmentFolder(run), attachmentFile(loaded["52:54:00:00:00:02@lan"])))
		attachment, _ := parseAttachment(stored)
		releases.ExpectIntact(t, stored, attachment)
	})
}

func TestThePinsOfEachReleaseAreLoaded(t *testing.T) {
	releases.Each(t, "gateway/run/pins.json", func(t *testing.T, file string) {
		loaded, _ := loadPins(filepath.Dir(file))
		releases.ExpectIntact(t, releases.Read(t, file), loaded)
	})
}

func TestTheTransientDomainsOfEachReleaseAreLoaded(t *testing.T) {
	releases.Each(t, "gateway/state/transient.json", func(t *testing.T, file string) {
		stored := releases.Read(t, file)
		loaded, _ := (&Inventory{MemoryFile: file}).withTransient(nil, nil)
		releases.ExpectIntact(t, stored, loaded)
	})
}
