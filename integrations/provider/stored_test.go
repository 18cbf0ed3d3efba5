package provider

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"metad/integrations/internal/releases"
)

func TestTheStateOfEachReleaseOpensIntact(t *testing.T) {
	kinds := map[string]kind{"metad_data": dataKind, "metad_host": hostKind, "metad_network": networkKind, "metad_profile": profileKind, "metad_range": rangeKind}
	releases.Each(t, "provider/terraform.tfstate", func(t *testing.T, file string) {
		var state struct {
			Resources []struct {
				Type, Name string
				Instances  [1]struct {
					Attributes json.RawMessage
					Private    []byte
				}
			}
		}
		if err := json.Unmarshal(releases.Read(t, file), &state); err != nil || len(state.Resources) == 0 {
			t.Fatal("no resources", err)
		}
		p := start(t, newCannedNode(t, object{}))
		for _, resource := range state.Resources {
			stored := resource.Instances[0]
			answer := must(p.server.UpgradeResourceState(t.Context(), &tfprotov6.UpgradeResourceStateRequest{
				TypeName: resource.Type, RawState: &tfprotov6.RawState{JSON: stored.Attributes},
			}))
			if !p.accept(answer.Diagnostics) {
				t.Fatal(p.errors)
			}
			upgraded := p.decode(&instance{kind: kinds[resource.Type]}, answer.UpgradedState)
			var attributes, got object
			_ = json.Unmarshal(stored.Attributes, &attributes)
			_ = json.Unmarshal(must(json.Marshal(upgraded)), &got)
			for name, want := range attributes {
				// The state stores the type beside the value of a dynamic attribute.
				if asObject(want)["type"] != nil {
					want = asObject(want)["value"]
				}
				if !reflect.DeepEqual(got[name], want) {
					t.Errorf("%s.%s.%s is %v, but was %v", resource.Type, resource.Name, name, got[name], want)
				}
			}
			if stored.Private != nil {
				var private map[string][]byte
				var loaded privateData
				_ = json.Unmarshal(stored.Private, &private)
				_ = json.Unmarshal(private[privateDataKey], &loaded)
				releases.ExpectIntact(t, private[privateDataKey], loaded)
			}
		}
	})
}
