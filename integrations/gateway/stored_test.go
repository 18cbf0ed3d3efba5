package gateway

import (
	"path/filepath"
	"reflect"
	"testing"

	"metad/integrations/gateway/config"
	"metad/integrations/internal/releases"
)

func TestTheFileOfEachReleaseOpens(t *testing.T) {
	releases.Each(t, "gateway/gateway.yaml", func(t *testing.T, file string) {
		c, err := config.Load(file)
		if err == nil {
			_, err = NewRelay(c, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		nodes := []string{"https://127.0.0.1:9611"}
		want := config.Config{Name: "hv1", Nodes: nodes, CA: c.CA, Key: c.Key,
			Networks: []config.Network{{Name: "lan", Bridge: "br0"}, {Name: "dmz", Bridge: "br1", VLAN: 20}}}
		switch filepath.Base(t.Name()) {
		case "0.6.0":
		case "0.7.0":
			want.Prefer = nodes
		default:
			want.Prefer, want.ManagedBridges = nodes, config.Patterns{"tn-*"}
		}
		if !reflect.DeepEqual(*c, want) || c.CA == "" {
			t.Errorf("loaded %+v", *c)
		}
	})
}
