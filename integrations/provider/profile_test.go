package provider

import (
	"maps"
	"reflect"
	"testing"
)

func TestAHostManagesProfilesOnlyWithTheAttribute(t *testing.T) {
	const unchanged = "no write"
	with := func(names string) object {
		host := connected("10.0.0.1", "-")
		if names != "-" {
			host["profiles"] = list(names)
		}
		return host
	}
	for name, c := range map[string]struct{ before, after, present, written, warning, err string }{
		"no attribute":            {"-", "-", "a", unchanged, "", ""},
		"the same list":           {"b a", "b a", "b a", unchanged, "", ""},
		"another order":           {"a b", "b a", "a b", "b a", "", ""},
		"drift":                   {"a", "a", "a b", "a", "", ""},
		"an empty list":           {"a", "", "a", "", "", ""},
		"a node without profiles": {"-", "", "-", "-", "", ""},
		"the attribute goes":      {"a", "-", "a", unchanged, "", "would keep its profiles"},
		"the attribute comes":     {"-", "a b", "a", "a b", "", ""},
		"one that no plan shows":  {"-", "b", "a", unchanged, "", `has the profile "a"`},
	} {
		stored := object{"id": "h-1", "instanceId": "i-1", "mapping": object{"node": "/nodes/web"}, "networks": list("default")}
		maps.Copy(stored, with(c.present))
		node := newCannedNode(t, object{"/v1/hosts/web": stored})
		host := &instance{kind: hostKind, state: hostState(with(c.before)), config: with(c.after)}
		plan, apply := start(t, node), start(t, node)
		if plan.refreshAndPlan(host); plan.errors == "" && !reflect.DeepEqual(host.planned, host.state) {
			apply.apply(host)
		}
		expectText(t, name, plan.warnings, c.warning)
		expectText(t, name, plan.errors+apply.errors, c.err)
		if c.written == unchanged {
			expectText(t, name, node.written(), "")
		} else if sent := sentHost(node); sent == nil || !reflect.DeepEqual(sent["profiles"], with(c.written)["profiles"]) {
			t.Errorf("%s: wrote %s", name, node.written())
		}
	}
}

func TestAnImportedProfileKeepsWhatTheConfigurationLacks(t *testing.T) {
	node := newCannedNode(t, object{
		"/v1/profiles/web": object{"files": list("user-data")}, "/v1/profiles/web/files/user-data": "theirs", "/v1/data/profiles/web": "1",
	})
	profile, plan := &instance{kind: profileKind, config: object{"name": "web", "tenant": "shop"}}, start(t, node)
	plan.importAs(profile, "web")
	plan.plan(profile)
	expectText(t, "the plan", plan.warnings, `the profile "web" keeps its imported boot files`)
	expectText(t, "the plan", plan.warnings, "/profiles/web is kept")
	start(t, node).apply(profile)
	expectText(t, "the apply", node.written(), `"do":[{"put":"/v1/profiles/web","value":{"tenant":"shop"}}]`)
}

func TestAProfileOwnsItsData(t *testing.T) {
	plan := start(t, newCannedNode(t, object{}))
	plan.plan(&instance{kind: profileKind, config: object{"name": "web", "data": "1"}})
	plan.plan(&instance{kind: hostKind, config: hostNamed("web", "1")})
	expectText(t, "a host of the same name", plan.errors, "")
	plan.plan(&instance{kind: dataKind, config: dataAt("/profiles/web/port")})
	expectText(t, "data below it", plan.errors, `overlaps with the profile "web"`)
}

func TestMergeIsSentOnlyIfItChanges(t *testing.T) {
	for _, c := range []struct {
		stored, configured any
		sent               string
	}{{nil, true, `"merge":true,`}, {true, false, `"merge":false,`}, {true, nil, ""}, {nil, false, ""}} {
		node := newCannedNode(t, object{"/v1/profiles/web": object{"merge": c.stored}})
		profile, plan := &instance{kind: profileKind, config: object{"name": "web", "tenant": "shop", "merge": c.configured}}, start(t, node)
		plan.importAs(profile, "web")
		plan.plan(profile)
		start(t, node).apply(profile)
		expectText(t, "the apply", node.written(), `"value":{`+c.sent+`"tenant":"shop"}`)
	}
}

func TestOnlyAPlannedChangeOfTheTenantTakesTheData(t *testing.T) {
	for stored, sent := range map[string]string{"red": `"takeData":true,`, "": ""} {
		node := newCannedNode(t, object{"/v1/profiles/web": object{"tenant": stored}})
		profile, plan := &instance{kind: profileKind, config: object{"name": "web", "tenant": "blue"}}, start(t, node)
		plan.importAs(profile, "web")
		plan.plan(profile)
		start(t, node).apply(profile)
		expectText(t, "the apply", node.written(), `"value":{`+sent+`"tenant":"blue"}`)
	}
}
