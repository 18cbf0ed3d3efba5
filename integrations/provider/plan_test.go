package provider

import (
	"encoding/base64"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"metad/integrations/provider/plain"
)

func dataAt(path any) object {
	return object{"path": path, "value": "1", hiddenAttributeName: nil}
}

func storedAt(path string) object {
	return object{"path": path, "value": "1", hiddenAttributeName: object{}}
}

func hostNamed(name string, data any, addresses ...any) object {
	return object{"name": name, "addresses": append([]any{}, addresses...), "data": data}
}

// expectText expects no text if `want` is empty.
func expectText(t *testing.T, name, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestAPlanIsTheSameInEachOrder(t *testing.T) {
	const passes, overlaps = "passes from one resource to another", "overlaps with"
	data := func(state, config object) instance { return instance{kind: dataKind, state: state, config: config} }
	host := func(state, config object) instance { return instance{kind: hostKind, state: state, config: config} }
	created := func(path string) instance { return data(nil, dataAt(path)) }
	kept := func(path string) instance { return data(storedAt(path), dataAt(path)) }
	removed := func(path string) instance { return data(storedAt(path), nil) }
	moved := func(from, to string) instance { return data(storedAt(from), dataAt(to)) }
	relabelled := func(k kind, old, key string) []instance {
		return []instance{{kind: k, state: object{k.key: old}}, {kind: k, config: object{k.key: key}}}
	}
	web, bare := hostNamed("web", "1"), hostNamed("web", nil)
	for name, c := range map[string]struct {
		resources []instance
		err       string
	}{
		"neighbours":                   {[]instance{created("/a/b"), kept("/a/c"), removed("/a/bc"), moved("/d", "/e")}, ""},
		"one path twice":               {[]instance{kept("/a"), kept("/a")}, overlaps},
		"one new path twice":           {[]instance{created("/a"), created("/a")}, overlaps},
		"a path below another":         {[]instance{kept("/a"), created("/a/b/c")}, overlaps},
		"a replacement onto another":   {[]instance{moved("/a", "/b"), created("/b")}, overlaps},
		"a new label":                  {[]instance{removed("/a"), created("/a")}, passes},
		"an import":                    {[]instance{removed("/a"), kept("/a")}, passes},
		"an import below":              {[]instance{removed("/a"), kept("/a/b")}, passes},
		"an import above":              {[]instance{removed("/a/b"), kept("/a")}, passes},
		"a chain":                      {[]instance{moved("/a", "/b"), moved("/b", "/c")}, passes},
		"a split":                      {[]instance{moved("/a", "/a/b"), created("/a/c")}, passes},
		"two removals of one path":     {[]instance{removed("/a"), removed("/a")}, ""},
		"a forced replacement":         {[]instance{{kind: dataKind, state: storedAt("/a"), config: dataAt("/a"), isForced: true}}, ""},
		"a new label of a host":        {[]instance{host(bare, nil), host(nil, bare)}, "manages it. Nothing was written. If you changed the resource's label or index, add a moved block"},
		"a new label of a network":     {relabelled(networkKind, "red", "red"), passes},
		"a new label of a range":       {relabelled(rangeKind, "FD00::/64@default", "fd00::/64"), passes},
		"a range in another network":   {relabelled(rangeKind, "fd00::/64@red", "fd00::/64"), ""},
		"a host's data move out":       {[]instance{host(web, bare), kept("/nodes/web")}, "web/without-data"},
		"a host's data move in":        {[]instance{host(bare, web), removed("/nodes/web")}, passes},
		"a host's data become unknown": {[]instance{host(web, hostNamed("web", plain.Unknown{})), kept("/nodes/web")}, passes},
		"a host without data goes":     {[]instance{host(bare, nil), kept("/nodes/web")}, ""},
		"one address twice":            {[]instance{host(nil, hostNamed("a", nil, "10.0.0.1")), host(nil, hostNamed("b", nil, "10.0.0.1@default"))}, overlaps},
		"an address is passed on":      {[]instance{host(hostNamed("a", nil, "10.0.0.1"), nil), host(nil, hostNamed("b", nil, "10.0.0.1"))}, ""},
		"a taken path, and a removal":  {[]instance{created("/taken"), removed("/a")}, "it already exists"},
		"a taken path alone":           {[]instance{created("/taken"), created("/a")}, ""},
		"a move to a taken path":       {[]instance{moved("/a", "/taken")}, "it already exists"},
		"a move up to others' data":    {[]instance{moved("/taken/a", "/taken")}, "/taken contains other data besides /taken/a"},
		"a move up to a hidden value":  {[]instance{moved("/hiding/a", "/hiding")}, "/hiding contains other data besides /hiding/a"},
		"a rename to a taken name":     {[]instance{host(web, hostNamed("taken", "1"))}, "it already exists"},
		"a rename to others' data":     {[]instance{host(web, hostNamed("filled", "1"))}, "/nodes/filled already contains different data"},
	} {
		node := newCannedNode(t, object{
			"/v1/data/taken": object{"a": "1", "b": "2"}, "/v1/hosts/taken": object{}, "/v1/data/nodes/filled": "2",
			"/v1/data/hiding": object{"a": "1"}, "/v1/hidden/hiding": object{"values": object{"/hiding": "theirs"}},
		})
		for range 2 {
			slices.Reverse(c.resources)
			plan := start(t, node)
			for _, resource := range c.resources {
				plan.plan(&resource)
			}
			expectText(t, name, plan.errors, c.err)
		}
		expectText(t, name, node.written(), "")
	}
}

func TestATaintedResourceIsNotInItsOwnWay(t *testing.T) {
	plan := start(t, newCannedNode(t, object{"/v1/data/a": "1"}))
	plan.refresh(&instance{kind: dataKind, state: storedAt("/a")})
	plan.plan(&instance{kind: dataKind, config: dataAt("/a")})
	plan.plan(&instance{kind: dataKind, state: storedAt("/b")})
	expectText(t, "errors", plan.errors, "")
}

func TestThePlanRefusesNamesThatANodeWouldRefuse(t *testing.T) {
	node := newCannedNode(t, object{})
	for _, c := range []struct {
		kind   kind
		config object
		err    string
	}{
		{hostKind, hostNamed("web-1 ", nil), "is not a host name"},
		{hostKind, hostNamed("10.0.0.1", nil), "is not a host name"},
		{hostKind, hostNamed("-.-", nil), "is not a host name"},
		{hostKind, hostNamed(strings.Repeat("a", 254), nil), "is not a host name"},
		{hostKind, hostNamed("_Web.1-", nil), ""},
		{hostKind, hostNamed("web", nil, "10.0.0.1@Red"), "not the name of a network"},
		{hostKind, hostNamed("web", nil, "10.0.0.1@Red", plain.Unknown{}), "not the name of a network"},
		{hostKind, hostNamed("web", object{"a/b": plain.Unknown{}}), "is not a single path segment"},
		{hostKind, object{"name": "web", "networks": []any{""}}, "not the name of a network"},
		{networkKind, object{"name": "-red"}, "not the name of a network"},
		{rangeKind, object{"range": "10.0.0.0/8@"}, "not the name of a network"},
		{rangeKind, object{"range": "::ffff:10.0.0.0/104"}, "is not a range"},
	} {
		plan := start(t, node)
		plan.plan(&instance{kind: c.kind, config: c.config})
		expectText(t, c.kind.describe(c.config), plan.errors, c.err)
	}
	plan, odd := start(t, node), hostNamed("made by a mapping", nil)
	plan.plan(&instance{kind: hostKind, state: odd, config: odd})
	expectText(t, "a host that exists", plan.errors, "")
}

func TestWhatARefusedPreviewMeans(t *testing.T) {
	const no = ": the node says no"
	for status, want := range map[int]struct{ creation, replacement, removal string }{
		http.StatusBadRequest:            {no, no, no},
		http.StatusRequestURITooLong:     {no, no, no},
		http.StatusRequestEntityTooLarge: {no, no, no},
		http.StatusConflict:              {"", no, no},
		http.StatusForbidden:             {"", "", "could not replace it"},
		http.StatusNotFound:              {"", "", "could not replace it"},
	} {
		node := newCannedNode(t, object{"/v1/data/a": "1"})
		saved := &instance{kind: dataKind, state: storedAt("/a"), config: dataAt("/b")}
		start(t, node).refreshAndPlan(saved)
		node.previewStatus = status
		creation, replacement, removal := start(t, node), start(t, node), start(t, node)
		creation.plan(&instance{kind: dataKind, config: dataAt("/b")})
		replacement.refreshAndPlan(&instance{kind: dataKind, state: storedAt("/a"), config: dataAt("/b")})
		removal.destroy(saved)
		expectText(t, http.StatusText(status), creation.errors, want.creation)
		expectText(t, http.StatusText(status), replacement.errors, want.replacement)
		expectText(t, http.StatusText(status), removal.errors, want.removal)
		if isRemoved := node.written() != ""; isRemoved != (want.removal == "") {
			t.Errorf("%d: wrote %q", status, node.written())
		}
	}
}

func TestAReplacementKeepsItsDataIfTheNewPlaceIsTakenAfterThePlan(t *testing.T) {
	node := newCannedNode(t, object{"/v1/data/a": "1"})
	resource := &instance{kind: dataKind, state: storedAt("/a"), config: dataAt("/b")}
	start(t, node).refreshAndPlan(resource)
	node.set("/v1/data/b", "theirs")
	apply := start(t, node)
	apply.destroy(resource)
	expectText(t, "errors", apply.errors, `the resource was not removed, because the data "/b" could not replace it: it already exists`)
	expectText(t, "writes", node.written(), "")
}

func TestATaintedResourceGoesOnlyIfItsReplacementCanBeCreated(t *testing.T) {
	for path, want := range map[any]string{"/a": "", "/free": "", "/taken": "it already exists", plain.Unknown{}: "is not known yet"} {
		node := newCannedNode(t, object{"/v1/data/a": "1", "/v1/data/taken": "theirs"})
		resource, plan, apply := &instance{kind: dataKind, config: dataAt(path)}, start(t, node), start(t, node)
		plan.refresh(&instance{kind: dataKind, state: storedAt("/a")})
		plan.plan(resource)
		resource.state = storedAt("/a")
		apply.destroy(resource)
		expectText(t, "errors", apply.errors, want)
		if isRemoved := node.written() != ""; isRemoved != (want == "") || strings.Contains(plan.warnings, "would fail") != (path == "/taken") {
			t.Errorf("%v: wrote %q after %q", path, node.written(), plan.warnings)
		}
	}
}

func TestAKeyThatThePlanDoesNotKnowChangesByAnUpdate(t *testing.T) {
	for path, want := range map[string]struct{ err, write string }{
		"/a":     {},
		"/taken": {err: "it already exists"},
		"/free": {write: `{"if":[{"path":"/a","tree":"data","version":7},{"absent":true,"path":"/free","tree":"data"}],` +
			`"do":[{"delete":"/v1/data/a"},{"post":"/v1/data/free","value":"1"}]}`},
	} {
		node := newCannedNode(t, object{"/v1/data/a": "1", "/v1/data/taken": "theirs"})
		resource, apply := &instance{kind: dataKind, state: storedAt("/a"), config: dataAt(plain.Unknown{})}, start(t, node)
		if !start(t, node).refreshAndPlan(resource) || resource.isReplaced {
			t.Fatal("expected an update")
		}
		resource.config = dataAt(path)
		if apply.apply(resource); resource.isReplaced {
			t.Error(path, "the apply has planned a replacement")
		}
		expectText(t, path, apply.errors, want.err)
		expectText(t, path, node.written(), want.write)
	}
}

func TestAStateHasNoChecksumOfAHiddenValue(t *testing.T) {
	hiding := func(value string) object { return object{"values": object{"/a": value}} }
	for _, isTainted := range []bool{false, true} {
		node := newCannedNode(t, object{"/v1/data/a": object{"b": "1"}, "/v1/hidden/a": hiding("weak")})
		// Release 0.5.0 has written such states.
		old := object{"path": "/a", "value": object{"b": "1"}, hiddenAttributeName: object{"/a": checksumOf([]byte("weak"))}}
		resource, plan := &instance{kind: dataKind, state: old}, start(t, node)
		plan.refresh(resource)
		first := asObject(resource.state[hiddenAttributeName])["/a"]
		if plan.refreshAndPlan(resource); first == checksumOf([]byte("weak")) || first != asObject(resource.state[hiddenAttributeName])["/a"] {
			t.Errorf("expected one token, not %v and %v", first, resource.state)
		}
		want := "these attributes changed in the cluster after the plan was created: " + hiddenAttributeName
		if isTainted {
			resource.plannedPrivate, want = nil, ""
		}
		node.set("/v1/hidden/a", hiding("newer"))
		apply := start(t, node)
		apply.destroy(resource)
		expectText(t, "errors", apply.errors, want)
	}
}

func TestAForcedReplacementNeedsAKnownKey(t *testing.T) {
	plan := start(t, newCannedNode(t, object{"/v1/data/a": "1"}))
	plan.refreshAndPlan(&instance{kind: dataKind, state: storedAt("/a"), config: dataAt(plain.Unknown{}), isForced: true})
	expectText(t, "errors", plan.errors, "the new path is not known yet, and so can't be checked before the old resource is removed")
}

func TestASavedPlanHasNoWriteOnlyFile(t *testing.T) {
	config := object{"name": "new", "addresses": []any{}, "boot_files_wo": object{"user-data": "secret"}}
	resource := &instance{kind: hostKind, state: hostNamed("old", nil), config: config}
	plan := start(t, newCannedNode(t, object{}))
	answer := plan.planOnce(resource, nil, config, plan.planOnce(resource, resource.state, config, nil).PlannedPrivate)
	saved := string(must(base64.StdEncoding.DecodeString(asString(asObject(must(plain.Parse(answer.PlannedPrivate)))[privateDataKey]))))
	if !strings.Contains(saved, `"name":"new"`) || strings.Contains(saved, "secret") {
		t.Error(saved)
	}
}

func TestAPathMovesAboveOrBelowItselfInOneWrite(t *testing.T) {
	for to, want := range map[string]string{
		"/a": `{"if":[{"path":"/a/b","tree":"data","version":7},{"path":"/a","tree":"data","version":7}],` +
			`"do":[{"delete":"/v1/data/a/b"},{"post":"/v1/data/a","value":"1"}]}`,
		"/a/b/c d": `{"if":[{"path":"/a/b","tree":"data","version":7}],` +
			`"do":[{"delete":"/v1/data/a/b"},{"post":"/v1/data/a/b/c%20d","value":"1"}]}`,
	} {
		node := newCannedNode(t, object{"/v1/data/a": object{"b": "1"}, "/v1/data/a/b": "1"})
		resource, apply := &instance{kind: dataKind, state: storedAt("/a/b"), config: dataAt(to)}, start(t, node)
		apply.apply(resource)
		if resource.isReplaced || apply.errors != "" || node.written() != "POST /v1/batch "+want {
			t.Errorf("%s: %v, %s, %s", to, resource.isReplaced, apply.errors, node.written())
		}
	}
}

func TestAnApplyKeepsWhatAPathClaimsThatThePlanDidNotKnow(t *testing.T) {
	node := newCannedNode(t, object{"/v1/data/a": "1"})
	old, plan := &instance{kind: dataKind, state: storedAt("/a")}, start(t, node)
	plan.plan(old)
	plan.plan(&instance{kind: dataKind, config: dataAt(plain.Unknown{})})
	expectText(t, "the plan", plan.errors, "")
	apply := start(t, node)
	apply.plan(&instance{kind: dataKind, config: dataAt("/a")})
	apply.destroy(old)
	expectText(t, "the apply", apply.errors, "passes from one resource to another")
	expectText(t, "writes", node.written(), "")
}

func TestAClaimWaitsForARunningRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, claimed := newOwners(), make(chan error, 1)
		end := must(all.beginRemoval([]place{{inData, "/a"}}, &owner{}))
		go func() { claimed <- all.claim([]place{{inData, "/a/b"}}, &owner{}) }()
		if synctest.Wait(); len(claimed) > 0 {
			t.Fatal("the claim has not waited:", <-claimed)
		}
		end()
		if err := <-claimed; err != nil {
			t.Error(err)
		}
	})
}

func TestATimeoutCanHaveDays(t *testing.T) {
	if got, err := timeoutOf(object{"timeout": "1d"}, 0); got != 24*time.Hour {
		t.Error(got, err)
	}
}
