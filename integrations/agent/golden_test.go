package agent

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWritesTheBytesThatConfdWrites(t *testing.T) {
	for name, confdir := range map[string]string{"example": "../../examples/confd", "shop": "testdata/shop"} {
		t.Run(name, func(t *testing.T) {
			golden, _ := filepath.Abs("testdata/" + name)
			confdir, _ := filepath.Abs(confdir)
			metadata, err := os.ReadFile(golden + "/self.json")
			g := newGuest(t, selfAt(1, string(metadata)))
			g.must(err)
			g.settings.ConfDir, g.settings.Once = confdir, true
			a := g.agent()
			for _, target := range a.targets {
				target.Dest = filepath.Base(target.Dest)
			}
			g.must(a.Run(t.Context(), nil))
			files, err := os.ReadDir(golden + "/want")
			g.must(err)
			for _, file := range files {
				want, err := os.ReadFile(golden + "/want/" + file.Name())
				g.must(err)
				g.expectFile(file.Name(), string(want))
			}
		})
	}
}
