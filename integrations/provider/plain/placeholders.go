package plain

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// Data in the cluster may not fit the types in OpenTofu's state: a list may have a gap, or the members of a map may differ in
// shape. `fit` encodes such parts as the placeholder strings below. A patch is a placeholder that says "at this path, the real
// value differs". `Of` decodes them all, so the rest of the provider never sees one, and none is written to the cluster.
const (
	placeholder = "(metad: "
	absentText  = placeholder + "absent)"
	// jsonPrefix precedes the JSON of a branch, where the type requires a string.
	jsonPrefix = placeholder + "JSON) "
	// If the cluster's value does not fit a set of strings, as with items in another order, the set gets a single item: wholePrefix,
	// and then the JSON of that value.
	wholePrefix = placeholder + "whole) "
	// The next two are member names. They contain a slash, so they can't collide with a stored name.
	//
	// restName is the only member of an extra last item of a list. It holds the members whose names are not indexes, or the
	// list's patches.
	restName = placeholder + "rest)/"
	// patchPrefix begins the name of a patch. A JSON array follows, with a path below the map or list, and a token for the value at
	// that path, as in ["/port","(withheld …)"]. Without a token, the patch says that the path is absent.
	patchPrefix = placeholder + "patch) "
)

// absent stands for a member or an item that the type requires, but the value does not have.
type absent struct{}

// escaped replaces `absent` by its placeholder. It also wraps each stored text that looks like a placeholder, so that the text
// is not read as one.
func escaped(value any) any {
	switch value := value.(type) {
	case absent:
		return absentText
	case string:
		if strings.HasPrefix(value, placeholder) {
			return jsonPlaceholder(value)
		}
	}
	return MapChildren(value, func(_ string, part any) any { return escaped(part) })
}

func jsonPlaceholder(value any) string {
	return jsonPrefix + jsonOf(value)
}

func jsonOf(value any) string {
	text, err := json.Marshal(value)
	must(err)
	return string(text)
}

func patchName(pathAndToken ...any) string {
	return patchPrefix + jsonOf(pathAndToken)
}

// UnexpectedNull returns the path of a null that is in the plan, but in neither the configuration nor the state, or "". Such a
// null appears when `ignore_changes` copies a member of a map or a list without its patch. Writing it would erase the value that
// was to be ignored.
func UnexpectedNull(plan, config, state any) string {
	configured, stored := childrenOf(config), childrenOf(state)
	isEmptyIn := func(parts Object, name string) bool {
		part, isPresent := parts[name]
		return isPresent && (part == nil || part == "")
	}
	for name, part := range childrenOf(plan) {
		if part == nil && !isEmptyIn(configured, name) && !isEmptyIn(stored, name) {
			return "/" + name
		}
		if below := UnexpectedNull(part, configured[name], stored[name]); below != "" {
			return "/" + name + below
		}
	}
	return ""
}

// withoutPlaceholders is the reverse of fit.
func withoutPlaceholders(value any) any {
	if value = restored(value); value == (absent{}) {
		return Object{}
	}
	return value
}

func restored(value any) any {
	switch value := value.(type) {
	case string:
		if value == absentText {
			return absent{}
		}
		if text, ok := strings.CutPrefix(value, jsonPrefix); ok {
			if parsed, err := Parse([]byte(text)); err == nil {
				return parsed
			}
		}
	case []any:
		return restoredList(value)
	case Object:
		return restoredObject(value)
	}
	return value
}

func restoredObject(members Object) any {
	object := restoredMembers(members)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		text, isPatch := strings.CutPrefix(name, patchPrefix)
		if !isPatch || !strings.HasPrefix(text, `["/`) {
			continue
		}
		if parsed, err := Parse([]byte(text)); err == nil {
			patch := append(parsed.([]any), absent{})
			delete(object, name)
			patched(object, strings.Split(patch[0].(string), "/")[1:], patch[1])
		}
	}
	return object
}

// patched sets the value at a path in the tree, or deletes it if the value is `absent`. It changes objects in place.
func patched(tree any, names []string, value any) any {
	if len(names) == 0 {
		return value
	}
	object, isObject := tree.(Object)
	if !isObject {
		list, _ := tree.([]any)
		object = byIndex(list)
	}
	if object[names[0]] = patched(object[names[0]], names[1:], value); object[names[0]] == (absent{}) {
		delete(object, names[0])
	}
	return object
}

func restoredList(list []any) any {
	if len(list) == 0 {
		return list
	}
	if text, _ := list[0].(string); len(list) == 1 && strings.HasPrefix(text, wholePrefix) {
		if parsed, err := Parse([]byte(text[len(wholePrefix):])); err == nil {
			return parsed
		}
	}
	last, _ := list[len(list)-1].(Object)
	if rest, hasRest := last[restName].(Object); hasRest {
		items := byIndex(list[:len(list)-1])
		maps.Copy(items, rest)
		return restoredObject(items)
	}
	return listIfIndexed(restoredMembers(byIndex(list)))
}

func restoredMembers(members Object) Object {
	object := make(Object, len(members))
	for name, member := range members {
		if member = restored(member); member != (absent{}) {
			object[name] = member
		}
	}
	return object
}
