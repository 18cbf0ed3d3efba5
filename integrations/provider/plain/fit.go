package plain

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// This file converts the data that a refresh reads into the types that the state already has.
//
// OpenTofu never tells a provider which parts of a value are sensitive. It remembers their paths, and a path into a map
// differs from a path into an object or a list. So a refresh must keep each map a map, each object an object and each list a
// list. Otherwise OpenTofu prints the secrets in them.
//
// The members of a map or a list should also keep their type. `ignore_changes` copies a member from the state into the
// configuration, and OpenTofu crashes if its type differs from that of the other members.
//
// A part that does not fit its type is recorded as a patch: its path, and a token for its value. See placeholders.go.

// fit converts a value to the types of `like`, its earlier value in the state, so that OpenTofu's paths into it stay valid.
func fit(like tftypes.Value, value any, withhold func(part any) string) tftypes.Value {
	f := fitter{withhold: withhold, maxItems: longestList(Of(like)), sets: map[string]bool{}}
	must(tftypes.Walk(like, func(_ *tftypes.AttributePath, part tftypes.Value) (bool, error) {
		if part.Type().Is(tftypes.Set{}) {
			f.sets[setKey(part.Type(), Of(part))] = true
		}
		return true, nil
	}))
	return f.fitLoosely(like.Type(), value)
}

type fitter struct {
	// maxItems is the length of the longest list in the state. A name such as "1000" becomes a list index only if it is lower, so
	// that it can't make a huge list of gaps.
	maxItems int
	// sets has the setKey of each set in the state. Only for these do we know in which order OpenTofu returns the items.
	sets map[string]bool
	// withhold returns a token to use in place of a patch's value. OpenTofu would print the value itself, because a patch is never at
	// a path that it knows as sensitive.
	withhold func(part any) string
}

func setKey(set tftypes.Type, items any) string {
	return fmt.Sprintf("%v %#v", set, items)
}

// misfitSet marks a branch that does not fit its set type. asCollection then uses a list instead of the set, because a plan shows
// the items of a list, but only a token for a patch.
type misfitSet struct{}

// fitLoosely converts a value so that each map stays a map, each list a list, and so on. Members of objects and tuples may change
// their type. `like` is nil for a part that the state does not have yet.
func (f fitter) fitLoosely(like tftypes.Type, value any) tftypes.Value {
	object, isObject := value.(Object)
	switch like := like.(type) {
	case tftypes.Object:
		if isObject {
			types, members := map[string]tftypes.Type{}, map[string]tftypes.Value{}
			for name, member := range object {
				members[name] = f.fitLoosely(like.AttributeTypes[name], member)
				types[name] = members[name].Type()
			}
			return tftypes.NewValue(tftypes.Object{AttributeTypes: types}, members)
		}
	case tftypes.Map:
		if isObject {
			return f.asCollection(like, object)
		}
	case tftypes.List, tftypes.Set, tftypes.Tuple:
		if list := underlyingListType(like); list != nil && isBranch(value) {
			return f.asCollection(list, value)
		}
		if f.keepsOrderAsSet(like, value) {
			wanted, fits := concreteType(like, true), true
			if items := f.fitExactly(wanted, value, "", func(string, any) { fits = false }); fits {
				return As(wanted, items)
			}
		}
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
		items = append(items, f.fitLoosely(itemType(like, i), item))
	}
	if rest != nil {
		items = append(items, f.fitLoosely(nil, Object{restName: rest}))
	}
	return tupleOf(items)
}

// asCollection converts a map or a list, and keeps its element type. Nested sets become lists only if one of them can't hold
// its items. A list that needs patches becomes a tuple, with the patches in an extra last item.
func (f fitter) asCollection(like tftypes.Type, value any) tftypes.Value {
	wanted, patches, needsLists := concreteType(like, true), Object{}, false
	fitted := f.fitExactly(wanted, value, "", func(path string, part any) {
		switch part {
		case misfitSet{}:
			needsLists = true
		case absent{}:
			patches[patchName(path)] = nil
		default:
			patches[patchName(path, f.withhold(part))] = nil
		}
	})
	if needsLists {
		return f.asCollection(concreteType(like, false), value)
	}
	if members, isMap := fitted.(Object); isMap {
		maps.Copy(members, patches)
	} else if len(patches) > 0 {
		items := mapSlice(fitted.([]any), func(item any) tftypes.Value { return As(itemType(wanted, 0), item) })
		return tupleOf(append(items, As(tftypes.DynamicPseudoType, Object{restName: patches})))
	}
	return As(wanted, fitted)
}

// underlyingListType returns `like` if it is a list. For a list that asCollection has turned into a tuple, it returns the original
// list type. It returns nil for any other type.
func underlyingListType(like tftypes.Type) tftypes.Type {
	if like.Is(tftypes.List{}) {
		return like
	}
	tuple, _ := like.(tftypes.Tuple)
	if len(tuple.ElementTypes) < 2 {
		return nil
	}
	items := tuple.ElementTypes[:len(tuple.ElementTypes)-1]
	last, _ := tuple.ElementTypes[len(items)].(tftypes.Object)
	if last.AttributeTypes[restName] == nil || slices.ContainsFunc(items, func(item tftypes.Type) bool { return !item.Equal(items[0]) }) {
		return nil
	}
	return tftypes.List{ElementType: items[0]}
}

func tupleOf(items []tftypes.Value) tftypes.Value {
	return tftypes.NewValue(tftypes.Tuple{ElementTypes: mapSlice(items, tftypes.Value.Type)}, items)
}

// keepsOrderAsSet tells whether the value is a list that OpenTofu would return in the same order after storing it as this set
// type.
func (f fitter) keepsOrderAsSet(wanted tftypes.Type, value any) bool {
	items, isList := value.([]any)
	if !isList || !wanted.Is(tftypes.Set{}) {
		return false
	}
	if !itemType(wanted, 0).Is(tftypes.String) {
		return f.sets[setKey(wanted, items)]
	}
	texts := mapSlice(items, func(item any) string { return fmt.Sprint(item) })
	for i, item := range items {
		if item == nil || isBranch(item) || strings.HasPrefix(texts[i], placeholder) || (i > 0 && texts[i-1] >= texts[i]) {
			return false
		}
	}
	return true
}

// fitExactly converts a value to exactly the type `wanted`. It passes each part that this type can't hold to `patch`.
func (f fitter) fitExactly(wanted tftypes.Type, value any, path string, patch func(path string, value any)) any {
	object, isObject := value.(Object)
	// If a number or a boolean has drifted to a text and back, it is still a string here. Convert it back.
	if text, isText := value.(string); isText && !wanted.Is(tftypes.String) {
		value = leafLike(text, nil)
	}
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
				members[name] = f.fitExactly(wanted.ElementType, member, path+"/"+name, patch)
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
				members[name] = f.fitExactly(memberType, member, path+"/"+name, patch)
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
			return f.fitItems(wanted, value, path, patch)
		}
	case tftypes.Set:
		switch {
		case f.keepsOrderAsSet(wanted, value):
			return f.fitItems(wanted, value, path, patch)
		case wanted.ElementType.Is(tftypes.String) && value != (absent{}):
			return []any{wholePrefix + jsonOf(value)}
		case isBranch(value):
			value = misfitSet{}
		}
	}
	patch(path, value)
	return nil
}

func (f fitter) fitItems(wanted tftypes.Type, value any, path string, patch func(path string, value any)) []any {
	tuple, _ := wanted.(tftypes.Tuple)
	// The limit covers the whole tuple. Otherwise an item could be both marked as absent and listed in `rest`.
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
			items = append(items, f.fitExactly(itemType(wanted, i), item, at, patch))
		}
	}
	return items
}

// split divides a branch into list items and other members. For example, {"0": a, "2": b, "x": c} gives the items [a, absent, b] and
// the rest {"x": c}. `rest` is nil if the items alone are enough to restore the branch.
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
	// A gap already shows that this was an object. Without a gap, an empty `rest` must mark it as one.
	if len(rest) == 0 && len(items) > len(object) {
		return items, nil
	}
	return items, rest
}

// concreteType replaces each dynamic type inside a type by string. OpenTofu gives a null or the items of an empty collection a dynamic
// type, which can't hold stored data. Unless keepsSets is true, concreteType also turns sets into lists.
func concreteType(original tftypes.Type, keepsSets bool) tftypes.Type {
	inner := func(part tftypes.Type) tftypes.Type { return concreteType(part, keepsSets) }
	switch original := original.(type) {
	case tftypes.Map:
		return tftypes.Map{ElementType: inner(original.ElementType)}
	case tftypes.List, tftypes.Set:
		if keepsSets && original.Is(tftypes.Set{}) {
			return tftypes.Set{ElementType: inner(itemType(original, 0))}
		}
		return tftypes.List{ElementType: inner(itemType(original, 0))}
	case tftypes.Tuple:
		return tftypes.Tuple{ElementTypes: mapSlice(original.ElementTypes, inner)}
	case tftypes.Object:
		types := map[string]tftypes.Type{}
		for name, member := range original.AttributeTypes {
			types[name] = inner(member)
		}
		return tftypes.Object{AttributeTypes: types}
	}
	if original.Is(tftypes.DynamicPseudoType) {
		return tftypes.String
	}
	return original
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

func mapSlice[From, To any](list []From, convert func(From) To) []To {
	result := make([]To, len(list))
	for i, item := range list {
		result[i] = convert(item)
	}
	return result
}
