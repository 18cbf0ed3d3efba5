package provider

import (
	"strings"
	"testing"
)

func TestRulesWithAnEmptyName(t *testing.T) {
	for _, rules := range []object{
		{"/nodes/": "allow"},
		{"/nodes//key": "forbid"},
		{"/nodes/": "forbid", "/nodes/*/name": "allow"},
	} {
		if _, err := normalizeRules(rules, nil); err == nil || !strings.Contains(err.Error(), "empty name") {
			t.Errorf("%v: %v", rules, err)
		}
	}
	if _, err := normalizeRules(object{"/": "allow", "/secrets/": "forbid"}, nil); err != nil {
		t.Error(err)
	}
}
