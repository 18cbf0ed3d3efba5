package plain

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// OpenTofu never tells a provider which parts of a value are sensitive. It remembers their paths, and the path into a map is
// another than that into an object or a list. So a refresh must keep each map a map, each object an object and each list a list,
// or the secrets in them are printed.

// fit converts a value so that each path of `like` leads to the same place in it.
func fit(like tftypes.Value, value any) tftypes.Value {
	return fitter{maxItems: longestList(Of(like))}.loosely(like.Type(), value)
}

type fitter struct {
	// No path of `like` has a higher index. This bounds the gaps.
	maxItems int
}

// loosely keeps only the kinds of collections. `like` is nil for a new part.
func (f fitter) loosely(like tftypes.Type, value any) tftypes.Value {
	object, isObject := value.(Object)
	switch like := like.(type) {
	case tftypes.Object:
		if isObject {
			types, members := map[string]tftypes.Type{}, map[string]tftypes.Value{}
			for name, member := range object {
				members[name] = f.loosely(like.AttributeTypes[name], member)
				types[name] = members[name].Type()
			}
			return tftypes.NewValue(tftypes.Object{AttributeTypes: types}, members)
		}
	case tftypes.Map:
		if isObject {
			return f.asMap(definite(like).(tftypes.Map), object)
		}
	case tftypes.List, tftypes.Set, tftypes.Tuple:
		if isBranch(value) {
			return f.asTuple(like, value)
		}
	}
	return As(tftypes.DynamicPseudoType, escaped(value))
}

func (f fitter) asTuple(like tftypes.Type, value any) tftypes.Value {
	list, rest := split(value, f.maxItems)
	items := []tftypes.Value{}
	for i, item := range list {
		items = append(items, f.loosely(itemType(like, i), item))
	}
	if rest != nil {
		items = append(items, f.loosely(nil, Object{restName: rest}))
	}
	return tftypes.NewValue(tftypes.Tuple{ElementTypes: mapped(items, tftypes.Value.Type)}, items)
}

// asMap keeps the type of the members. With another, OpenTofu crashes if `ignore_changes` names one of them.
func (f fitter) asMap(wanted tftypes.Map, object Object) tftypes.Value {
	members := map[string]tftypes.Value{}
	patch := func(path string, value any) { members[patchName(path, value)] = As(wanted.ElementType, nil) }
	for name, member := range object {
		members[name] = As(wanted.ElementType, f.exactly(wanted.ElementType, member, "/"+name, patch))
	}
	return tftypes.NewValue(wanted, members)
}

// exactly returns a value of this type. It passes each part that the type can't hold to `patch`.
func (f fitter) exactly(wanted tftypes.Type, value any, path string, patch func(path string, value any)) any {
	object, isObject := value.(Object)
	switch {
	case value == nil:
		return nil
	case wanted.Is(tftypes.String) && isBranch(value):
		return jsonPlaceholder(value)
	case wanted.Is(tftypes.String):
		return fmt.Sprint(escaped(value))
	case !isBranch(value) && typeOf(value).Equal(wanted):
		return value
	}
	members := Object{}
	switch wanted := wanted.(type) {
	case tftypes.Map:
		if isObject {
			for name, member := range object {
				members[name] = f.exactly(wanted.ElementType, member, path+"/"+name, patch)
			}
			return members
		}
	case tftypes.Object:
		if isObject {
			for name, memberType := range wanted.AttributeTypes {
				member, isPresent := object[name]
				if !isPresent {
					member = absent{}
				}
				members[name] = f.exactly(memberType, member, path+"/"+name, patch)
			}
			for name, member := range object {
				if wanted.AttributeTypes[name] == nil {
					patch(path+"/"+name, member)
				}
			}
			return members
		}
	case tftypes.List, tftypes.Tuple:
		if isBranch(value) {
			return f.exactItems(wanted, value, path, patch)
		}
	}
	patch(path, value)
	return nil
}

func (f fitter) exactItems(wanted tftypes.Type, value any, path string, patch func(path string, value any)) []any {
	tuple, _ := wanted.(tftypes.Tuple)
	// An item must not be both absent and in the rest.
	list, rest := split(value, max(f.maxItems, len(tuple.ElementTypes)))
	for name, member := range rest {
		patch(path+"/"+name, member)
	}
	for len(list) < len(tuple.ElementTypes) {
		list = append(slices.Clip(list), absent{})
	}
	items := []any{}
	for i, item := range list {
		if at := path + "/" + strconv.Itoa(i); itemType(wanted, i) == nil {
			patch(at, item)
		} else {
			items = append(items, f.exactly(itemType(wanted, i), item, at, patch))
		}
	}
	return items
}

// split returns the part of a branch that fits into a list. The rest is nil if these items alone stand for the branch.
func split(branch any, maxItems int) (items []any, rest Object) {
	object, isObject := branch.(Object)
	if !isObject {
		return branch.([]any), nil
	}
	rest = Object{}
	for name, member := range object {
		index, err := strconv.Atoi(name)
		if err != nil || index < 0 || index >= maxItems || strconv.Itoa(index) != name {
			rest[name] = member
			continue
		}
		for len(items) <= index {
			items = append(items, absent{})
		}
		items[index] = member
	}
	// A gap is enough to tell this object from a list.
	if len(rest) == 0 && len(items) > len(object) {
		return items, nil
	}
	return items, rest
}

// definite replaces two types that can't hold a stored tree: a set, which has no order, and the open type of a null or an empty collection.
func definite(open tftypes.Type) tftypes.Type {
	switch open := open.(type) {
	case tftypes.Map:
		return tftypes.Map{ElementType: definite(open.ElementType)}
	case tftypes.List, tftypes.Set:
		return tftypes.List{ElementType: definite(itemType(open, 0))}
	case tftypes.Tuple:
		return tftypes.Tuple{ElementTypes: mapped(open.ElementTypes, definite)}
	case tftypes.Object:
		types := map[string]tftypes.Type{}
		for name, member := range open.AttributeTypes {
			types[name] = definite(member)
		}
		return tftypes.Object{AttributeTypes: types}
	}
	if open.Is(tftypes.DynamicPseudoType) {
		return tftypes.String
	}
	return open
}

func isBranch(value any) bool {
	switch value.(type) {
	case []any, Object:
		return true
	}
	return false
}

func longestList(value any) (longest int) {
	parts, _ := value.([]any)
	longest = len(parts)
	if object, ok := value.(Object); ok {
		parts = slices.Collect(maps.Values(object))
	}
	for _, part := range parts {
		longest = max(longest, longestList(part))
	}
	return longest
}

func mapped[From, To any](list []From, convert func(From) To) []To {
	result := make([]To, len(list))
	for i, item := range list {
		result[i] = convert(item)
	}
	return result
}
