package relay

import (
	"encoding/json"
	"testing"

	"metad/integrations/internal/releases"
)

func TestTheMembersOfEachReleaseAreLoaded(t *testing.T) {
	releases.Each(t, "gateway/state/members.json", func(t *testing.T, file string) {
		r, err := New(Config{Key: configFor().Key, Nodes: []string{"https://127.0.0.1:9611"}, MemoryFile: file})
		if err != nil {
			t.Fatal(err)
		}
		r.loadMembers()
		releases.ExpectIntact(t, releases.Read(t, file), json.RawMessage(r.encodeMembers()))
	})
}
