package provider

import (
	"reflect"
	"testing"
)

func TestARangeManagesItsExposureOnlyWithTheAttribute(t *testing.T) {
	const name = "10.0.0.0/24"
	const put = `{"put":"/v1/exposures/10.0.0.0/24","value":{"paths":`
	of := func(tenants string) object { return object{"/nodes": list(tenants)} }
	config := func(target string, expose any) object {
		return object{"range": name, "mapping": object{"all": target}, "expose": expose}
	}
	for title, c := range map[string]struct {
		before, after object
		written       string
	}{
		"no attribute":        {config("/nodes", nil), config("/nodes", nil), ""},
		"another grant":       {config("/nodes", nil), config("/", nil), "PUT /v1/ranges/" + name},
		"the same tenants":    {config("/nodes", of("red")), config("/nodes", of("red")), ""},
		"the attribute comes": {config("/nodes", nil), config("/nodes", of("blue")), put + `{"/nodes":["blue"]}}}`},
		"drift":               {config("/nodes", of("blue")), config("/nodes", of("blue")), put + `{"/nodes":["blue"]}}}`},
		"a withdrawal":        {config("/nodes", of("red")), config("/nodes", object{}), put + `{}}}`},
	} {
		node := newCannedNode(t, object{
			"/v1/ranges/" + name: object{"range": name, "mapping": object{"all": "/nodes"}},
			"/v1/exposures":      object{"exposures": []any{object{"reader": name, "paths": of("red")}}},
		})
		one := &instance{kind: rangeKind, state: c.before, config: c.after}
		plan, apply := start(t, node), start(t, node)
		if plan.refreshAndPlan(one); plan.errors == "" && !reflect.DeepEqual(one.planned, one.state) {
			apply.apply(one)
		}
		expectText(t, title, plan.errors+apply.errors, "")
		expectText(t, title, node.written(), c.written)
	}
}
