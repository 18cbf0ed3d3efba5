package provider

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/provider/plain"
)

// This file has the attributes `mapping` and `rules` of hosts and ranges.

var (
	mappingAttribute = schema.DynamicAttribute{
		Optional: true, Description: "Defines what a guest sees under /self. Each key maps to a data path, a list of paths that are merged as layers, or an object with more keys",
	}
	rulesAttribute = schema.MapAttribute{
		Optional: true, ElementType: types.StringType,
		Description: `Access rules: "allow" or "forbid" for each data path. If omitted, the guest can read every path in the mapping`,
	}
)

// normalizeMapping leaves out empty objects, as a node does.
func normalizeMapping(value any, all object) (any, error) {
	keys, isObject := value.(object)
	if value != nil && !isObject {
		return nil, errors.New(`expected an object such as { role = "/roles/web" }`)
	}
	mapping := object{}
	for key, target := range keys {
		if err := plain.CheckName(key); err != nil {
			return nil, err
		}
		if _, isBranch := target.(object); isBranch {
			branch, err := normalizeMapping(target, all)
			if err != nil {
				return nil, err
			}
			if len(asObject(branch)) > 0 {
				mapping[key] = branch
			}
			continue
		}
		layers, isList := target.([]any)
		if !isList {
			layers = []any{target}
		}
		if len(layers) == 0 || slices.ContainsFunc(layers, func(layer any) bool { return !strings.HasPrefix(asString(layer), "/") }) {
			return nil, fmt.Errorf(`the key %q needs a path that starts with "/", or a list of such paths`, key)
		}
		mapping[key] = target
	}
	return mapping, nil
}

// normalizeRules keeps null distinct from an empty map. Null allows the targets of the mapping, and an empty map allows nothing.
func normalizeRules(value any, _ object) (any, error) {
	if value == nil {
		return nil, nil
	}
	rules := object{}
	for written, mode := range asObject(value) {
		clean := path.Clean("/" + written)
		switch {
		case !strings.HasPrefix(written, "/"):
			return nil, fmt.Errorf(`expected a path that starts with "/", not %q`, written)
		case strings.Contains(written+"/", "/../") || strings.Contains(written+"/", "/./"):
			return nil, fmt.Errorf(`expected a path without "." or ".." as a name, not %q`, written)
		case strings.Contains(written, "//") || (written != clean && (mode == "allow" || allowsAnyName(asObject(value), written))):
			return nil, fmt.Errorf(`the path %q has an empty name, as if a variable were empty; add the name, or remove the slash`, written)
		case mode != "allow" && mode != "forbid":
			return nil, fmt.Errorf(`the rule for %q must be "allow" or "forbid"`, written)
		case rules[clean] != nil:
			return nil, fmt.Errorf("there are two rules for the path %q; keep one", clean)
		}
		rules[clean] = mode
	}
	return rules, nil
}

// allowsAnyName reports whether a rule allows a wildcard right after the prefix. It would override a rule that forbids the prefix.
func allowsAnyName(rules object, prefix string) bool {
	for written, mode := range rules {
		if mode == "allow" && strings.HasPrefix(written+"/", prefix+"*/") {
			return true
		}
	}
	return false
}

// grantOf returns the attributes `mapping` and `rules` of a host or a range in the API. There, mode 1 allows, and mode 0 forbids.
func grantOf(document object) object {
	grant := object{"mapping": document["mapping"], "rules": nil}
	if document["rules"] != nil {
		rules := object{}
		for _, item := range asList(document["rules"]) {
			rule, mode := asObject(item), "forbid"
			if rule["mode"] == json.Number("1") {
				mode = "allow"
			}
			rules[asString(rule["path"])] = mode
		}
		grant["rules"] = rules
	}
	return grant
}

// grantDocument is the reverse of grantOf.
func grantDocument(attributes object) object {
	document := object{"mapping": attributes["mapping"], "rules": nil}
	if rules, ok := attributes["rules"].(object); ok {
		list := []object{}
		for _, path := range slices.Sorted(maps.Keys(rules)) {
			mode := 0
			if rules[path] == "allow" {
				mode = 1
			}
			list = append(list, object{"path": path, "mode": mode})
		}
		document["rules"] = list
	}
	return document
}
