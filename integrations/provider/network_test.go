package provider

import (
	"encoding/json"
	"maps"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

func lanWith(attributes object) object {
	network := object{"name": "lan", "neutron": false, "reports": false}
	maps.Copy(network, attributes)
	return network
}

func enrollingNode(t *testing.T) *cannedNode {
	return newCannedNode(t, object{"/v1/networks/lan": object{"enroll": list("base web"), "enrollChoices": list("db"), "enrollLimit": 50}})
}

func TestANetworkManagesEnrollmentOnlyWithTheAttributes(t *testing.T) {
	all := object{"enroll": list("base web"), "enroll_choices": list("db"), "enroll_limit": json.Number("50")}
	// `written` is the start of the body, whose members are sorted.
	for name, c := range map[string]struct {
		before, after object
		written, err  string
	}{
		"no attribute":        {nil, nil, "", ""},
		"another setting":     {nil, object{"reports": true}, `{"maxLag"`, ""},
		"the same values":     {all, all, "", ""},
		"another order":       {object{"enroll": list("base web")}, object{"enroll": list("web base")}, `{"enroll":["web","base"],"maxLag"`, ""},
		"drift of a list":     {object{"enroll_choices": list("")}, object{"enroll_choices": list("")}, `{"enrollChoices":[],"maxLag"`, ""},
		"drift of the limit":  {object{"enroll_limit": json.Number("7")}, object{"enroll_limit": json.Number("7")}, `{"enrollLimit":7,"maxLag"`, ""},
		"a tenant and FQDNs":  {nil, object{"tenant": "red", "enroll_fqdn": true}, `{"enrollFqdn":true,"maxLag":null,"neutron":false,"proxies":[],"reports":false,"session":null,"tenant":"red"}`, ""},
		"no tenant":           {object{"tenant": ""}, object{"tenant": ""}, "", ""},
		"turned off":          {object{"enroll": list("base web")}, object{"enroll": list("")}, `{"enroll":[],"maxLag"`, ""},
		"the attribute goes":  {object{"enroll": list("base web")}, nil, "", "would keep its setting enroll although the attribute was removed; to reset the setting, set enroll = []"},
		"an unset one goes":   {object{"hold_unregistered": false}, nil, `{"maxLag"`, ""},
		"the attribute comes": {nil, object{"hold_unregistered": true}, `{"holdUnregistered":true,"maxLag"`, ""},
	} {
		node := enrollingNode(t)
		network := &instance{kind: networkKind, state: lanWith(c.before), config: lanWith(c.after)}
		plan, apply := start(t, node), start(t, node)
		if plan.refreshAndPlan(network); plan.errors == "" && !reflect.DeepEqual(network.planned, network.state) {
			apply.apply(network)
		}
		expectText(t, name, plan.warnings, "")
		expectText(t, name, plan.errors+apply.errors, c.err)
		expectText(t, name, node.written(), c.written)
	}
}

func TestTheStateOfAnEarlierReleaseHasNoDiff(t *testing.T) {
	for release, more := range map[string]string{"0.5.0": "", "0.6.0": `,"hold_unregistered":null`} {
		network, plan := &instance{kind: networkKind, config: object{"name": "lan"}}, start(t, enrollingNode(t))
		stored := `{"name":"lan","proxies":null,"max_lag":null,"session":null,"neutron":false,"reports":false` + more + "}"
		answer := must(plan.server.UpgradeResourceState(t.Context(), &tfprotov6.UpgradeResourceStateRequest{
			TypeName: network.typeName(), RawState: &tfprotov6.RawState{JSON: []byte(stored)},
		}))
		network.state = plan.decode(network, answer.UpgradedState)
		before := network.state
		if !plan.refreshAndPlan(network) || !reflect.DeepEqual(network.planned, before) || plan.warnings != "" {
			t.Errorf("%s: planned %v for %v. %s%s", release, network.planned, before, plan.errors, plan.warnings)
		}
	}
}

func TestANetworkWaitsForAProfileOfTheSameApply(t *testing.T) {
	node := newCannedNode(t, object{})
	node.previewStatus, node.conflicts = http.StatusConflict, 1
	apply := start(t, node)
	apply.apply(&instance{kind: networkKind, config: object{"name": "lan", "enroll": list("base")}})
	expectText(t, "the apply", apply.errors+apply.warnings, "")
	expectText(t, "the apply", node.written(), `PUT /v1/networks/lan {"enroll":["base"],`)
}

func TestAnImportHasTheEnrollmentOfANetwork(t *testing.T) {
	config := object{"name": "lan", "enroll": list("base web"), "enroll_choices": list("db"), "enroll_limit": json.Number("50")}
	for node, config := range map[*cannedNode]object{enrollingNode(t): config, newCannedNode(t, object{"/v1/networks/lan": object{}}): {"name": "lan"}} {
		network, plan := &instance{kind: networkKind, config: config}, start(t, node)
		plan.importAs(network, "lan")
		if !plan.plan(network) || !reflect.DeepEqual(network.planned, network.state) {
			t.Errorf("planned %v for %v. %s", network.planned, network.state, plan.errors)
		}
	}
}

func TestAnEnrolledHostCanBeImportedAndChanged(t *testing.T) {
	const name, uuid = "vm-0123456789ab", "0f8fad5b-d9cb-469f-a165-70867728950e"
	macs := list("52:54:00:00:00:13@lan")
	node := newCannedNode(t, object{
		"/v1/hosts/" + name: object{
			"id": "h-1", "instanceId": uuid, "enrolled": object{"network": "lan", "uuid": uuid, "vm": "web"}, "macs": macs,
			"mapping": object{"node": "/nodes/" + name}, "profiles": list("base"), "files": list("meta-data"),
		},
		"/v1/hosts/" + name + "/files/meta-data": "local-hostname: web\n",
	})
	host, plan := &instance{kind: hostKind, config: object{"name": name, "macs": macs, "profiles": list("base web")}}, start(t, node)
	plan.importAs(host, name)
	plan.plan(host)
	apply := start(t, node)
	apply.apply(host)
	expectText(t, "the import", plan.errors+apply.errors, "")
	expectText(t, "the apply", node.written(), `"patch":"/v1/hosts/`+name)
	if written := node.written(); host.state["instance_id"] != uuid || strings.Contains(written, "cloudInit") || strings.Contains(written, "instanceId") {
		t.Errorf("wrote %s, and the state is %v", written, host.state)
	}
}
