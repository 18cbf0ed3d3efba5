package agent

import (
	"os"
	"testing"

	"metad/integrations/internal/releases"
)

func TestTheStagedCopyOfEachReleaseIsRemoved(t *testing.T) {
	releases.Each(t, "agent/app", func(t *testing.T, folder string) {
		g := newGuest(t, selfAt(1, `{"x":"2"}`))
		g.must(os.CopyFS("out", os.DirFS(folder)))
		g.resource("crashed.conf", showX)
		g.must(g.once())
		g.expectFiles("out/.*")
		g.expectFile("out/failed.conf", "1")
	})
}
