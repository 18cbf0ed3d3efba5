package provider

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"metad/integrations/provider/plain"
)

func list(words string) []any {
	items := []any{}
	for word := range strings.FieldsSeq(words) {
		items = append(items, word)
	}
	return items
}

// connected returns the host "web". "-" stands for an omitted attribute.
func connected(addresses, networks string) object {
	host := object{"name": "web"}
	for name, words := range map[string]string{"addresses": addresses, "networks": networks} {
		if words != "-" {
			host[name] = list(words)
		}
	}
	return host
}

func nodeWithHost(t *testing.T, addresses, networks string, files ...any) *cannedNode {
	host := object{"id": "h-1", "instanceId": "i-1", "mapping": object{"node": "/nodes/web"}, "files": files}
	maps.Copy(host, connected(addresses, networks))
	return newCannedNode(t, object{"/v1/hosts/web": host, "/v1/hosts/web/files/user-data": "theirs", "/v1/data/nodes/web": "1"})
}

// hostState is the state that an apply of this configuration has left.
func hostState(config object) object {
	state := object{"id": "h-1", "instance_id": "i-1", "differs": object{}, checksumsAttributeName: object{}, hiddenAttributeName: object{}}
	maps.Copy(state, config)
	return state
}

// sentHost returns the document of the host in the only write.
func sentHost(node *cannedNode) object {
	sent, _ := plain.Parse([]byte(strings.TrimPrefix(node.written(), "POST /v1/batch ")))
	if operations := asList(asObject(sent)["do"]); len(operations) == 1 {
		return asObject(asObject(operations[0])["value"])
	}
	return nil
}

func TestAHostKeepsOnlyTheLeasesInItsNetworks(t *testing.T) {
	const static, lease, unchanged = "10.0.0.1", "10.0.0.9@red", "no write"
	for name, c := range map[string]struct {
		// A host without `before` is imported.
		before, after object
		present       string
		// The addresses of the write; "-" if it leaves them alone.
		written, warning, err string
	}{
		"a lease":                    {connected("-", "red"), connected("-", "red"), lease, unchanged, "", ""},
		"a lease beside an address":  {connected(static, "red"), connected(static, "red"), static + " " + lease, unchanged, "", ""},
		"a further network":          {connected("-", "red"), connected("-", "red blue"), lease, "-", "", ""},
		"another network":            {connected("-", "red"), connected("-", "blue"), lease, "", "released: red", ""},
		"an earlier lease elsewhere": {connected("-", "blue"), connected("-", "blue"), lease, "", "released: red", ""},
		"another address":            {connected(static, "red"), connected("10.0.0.2", "red"), static + " " + lease, "10.0.0.2 " + lease, "", ""},
		"no more leases":             {connected(static, "red"), connected(static, "-"), static + " " + lease, static, "released: red", ""},
		"a listed address goes":      {connected(lease, "red"), connected("", "red"), lease, "", "", ""},
		"addresses are left to DHCP": {connected(static+" "+lease, "-"), connected("-", "red"), static + " " + lease, lease, "keeps these addresses", ""},
		"addresses are added":        {connected("-", "red"), connected(static, "red"), lease, static + " " + lease, "", ""},
		"a foreign address":          {connected(static, "-"), connected(static, "-"), static + " " + lease, static, "", ""},
		"drift becomes a lease":      {connected(static, "-"), connected(static, "red"), static + " " + lease, static + " " + lease, "keeps", ""},
		"an import":                  {nil, connected(static, "red"), static + " " + lease, static + " " + lease, "keeps", ""},
		"an import elsewhere":        {nil, connected("-", "blue"), lease, "", "released: red", ""},
		"a lease that no plan shows": {connected("-", "red"), connected("10.0.0.1@red", "-"), lease, unchanged, "", "has the address " + lease},
	} {
		networks := networksOf(object{"addresses": list(c.present), "networks": c.before["networks"]})
		node, host := nodeWithHost(t, c.present, strings.Join(networks, " ")), &instance{kind: hostKind, config: c.after}
		plan, apply := start(t, node), start(t, node)
		if c.before == nil {
			plan.importAs(host, "web/without-data")
		} else {
			host.state = hostState(c.before)
			plan.refresh(host)
		}
		if plan.plan(host); plan.errors == "" && !reflect.DeepEqual(host.planned, host.state) {
			apply.apply(host)
		}
		expectText(t, name, plan.warnings, c.warning)
		expectText(t, name, plan.errors+apply.errors, c.err)
		if c.written == unchanged {
			expectText(t, name, node.written(), "")
		} else if sent := sentHost(node); sent == nil || !reflect.DeepEqual(sent["addresses"], connected(c.written, "-")["addresses"]) {
			t.Errorf("%s: wrote %s", name, node.written())
		}
	}
}

func TestAHostManagesMACsOnlyWithTheAttribute(t *testing.T) {
	const a, b, unchanged = "52:54:00:00:00:1a@lan", "52:54:00:00:00:1b", "no write"
	with := func(macs string) object {
		host := connected("10.0.0.1", "-")
		if macs != "-" {
			host["macs"] = list(macs)
		}
		return host
	}
	for name, c := range map[string]struct{ before, after, present, written, warning, err string }{
		"no attribute":           {"-", "-", a, unchanged, "", ""},
		"other spellings":        {"52-54-00-00-00-1A@lan 52540000001b@default", "52-54-00-00-00-1A@lan 52540000001b@default", a + " " + b, unchanged, "", ""},
		"another one":            {a, b, a, b, "", ""},
		"drift":                  {a, a, a + " " + b, a, "", ""},
		"an empty set":           {a, "", a, "", "", ""},
		"the attribute goes":     {a, "-", a, unchanged, "", "would keep its MAC addresses"},
		"the attribute comes":    {"-", a, a, "-", "", ""},
		"one that no plan shows": {"-", b, a, unchanged, "", `has the MAC address "` + a},
	} {
		stored := object{"id": "h-1", "instanceId": "i-1", "mapping": object{"node": "/nodes/web"}, "networks": list("default")}
		maps.Copy(stored, with(c.present))
		node := newCannedNode(t, object{"/v1/hosts/web": stored})
		host := &instance{kind: hostKind, state: hostState(with(c.before)), config: with(c.after)}
		plan, apply := start(t, node), start(t, node)
		plan.refresh(host)
		if plan.plan(host); !reflect.DeepEqual(host.planned, host.state) {
			apply.apply(host)
		}
		expectText(t, name, plan.warnings, c.warning)
		expectText(t, name, plan.errors+apply.errors, c.err)
		if c.written == unchanged {
			expectText(t, name, node.written(), "")
		} else if sent := sentHost(node); sent == nil || !reflect.DeepEqual(sent["macs"], with(c.written)["macs"]) {
			t.Errorf("%s: wrote %s", name, node.written())
		}
	}
}

func TestAnImportLeavesToOthersWhatTheConfigurationLacks(t *testing.T) {
	node, host := nodeWithHost(t, "", "red", "user-data"), &instance{kind: hostKind, config: connected("-", "red")}
	plan := start(t, node)
	plan.importAs(host, "web")
	plan.plan(host)
	plan.plan(&instance{kind: dataKind, state: storedAt("/nodes/web"), config: dataAt("/nodes/web")})
	expectText(t, "the plan", plan.errors, "")
	expectText(t, "the plan", plan.warnings, "/nodes/web is kept")
	start(t, node).apply(host)
	if sent := sentHost(node); sent == nil || sent["cloudInit"] != nil || host.state["data"] != nil {
		t.Fatal(node.written())
	}

	next := start(t, node)
	if next.refresh(host); !next.plan(host) || !reflect.DeepEqual(host.planned, host.state) {
		t.Errorf("%s: planned %v", next.errors, host.planned)
	}
	expectText(t, "the next plan", next.warnings, "keeps its imported boot files")

	host.config["boot_files"] = object{}
	start(t, node).apply(host)
	expectText(t, "boot_files = {}", node.written(), `"cloudInit":{}`)
}

func TestIgnoringAllChangesKeepsTheBootFiles(t *testing.T) {
	for _, ignoresAll := range []bool{true, false} {
		config := connected("-", "red")
		if !ignoresAll {
			config["instance_id"] = "i-1"
		}
		host := &instance{kind: hostKind, state: hostState(config), config: config, ignoresAll: ignoresAll}
		plan := start(t, nodeWithHost(t, "", "red", "user-data"))
		if plan.refresh(host); !plan.plan(host) || reflect.DeepEqual(host.planned, host.state) != ignoresAll {
			t.Errorf("%v: %s: planned %v", ignoresAll, plan.errors, host.planned)
		}
	}
}

func TestThePlanSaysThatRemovingDataDeletesThem(t *testing.T) {
	host := &instance{kind: hostKind, state: hostState(hostNamed("web", "1")), config: hostNamed("web", nil)}
	plan, node := start(t, nodeWithHost(t, "", "")), nodeWithHost(t, "", "")
	plan.plan(host)
	expectText(t, "the plan", plan.warnings, "deletes /nodes/web")
	start(t, node).apply(host)
	expectText(t, "the apply", node.written(), `{"post":"/v1/data/nodes/web","value":{}}`)
}

func TestImportedDataStayOthersWhileTheyAreIgnored(t *testing.T) {
	imported, with, without := adopted{Data: true}, hostNamed("web", "1"), hostNamed("web", nil)
	if !imported.after(with, without).Data || imported.after(with, with).Data || imported.after(without, without).Data {
		t.Error("expected them to stay adopted only if the state has them, and the configuration does not")
	}
}

func TestAHostManagesItsExposureOnlyWithTheAttribute(t *testing.T) {
	const put = `{"put":"/v1/exposures/web","value":{"paths":`
	of := func(tenants string) object { return object{"/nodes": list(tenants)} }
	for name, c := range map[string]struct {
		before, after any
		present       object
		written       string
	}{
		"no attribute":        {nil, nil, of("red"), ""},
		"the same tenants":    {of("red blue"), of("red blue"), of("blue red"), ""},
		"the attribute comes": {nil, of("red"), object{}, put + `{"/nodes":["red"]}}}`},
		"drift":               {of("red"), of("red"), of("blue red"), put + `{"/nodes":["red"]}}}`},
		"a withdrawal":        {of("red"), object{}, of("red"), put + `{}}}`},
		"an empty attribute":  {nil, object{}, of("red"), put + `{}}}`},
	} {
		node := nodeWithHost(t, "10.0.0.1", "default")
		node.set("/v1/exposures", object{"exposures": []any{object{"reader": "web", "paths": c.present}}})
		before, after := connected("10.0.0.1", "-"), connected("10.0.0.1", "-")
		before["expose"], after["expose"] = c.before, c.after
		host := &instance{kind: hostKind, state: hostState(before), config: after}
		plan, apply := start(t, node), start(t, node)
		if plan.refreshAndPlan(host); plan.errors == "" && !reflect.DeepEqual(host.planned, host.state) {
			apply.apply(host)
		}
		expectText(t, name, plan.errors+apply.errors, "")
		expectText(t, name, node.written(), c.written)
	}
}
