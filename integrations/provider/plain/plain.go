// Package plain converts between the values of the plugin protocol, plain values as in JSON, and the trees that metad stores.
//
// A plain value is nil, Unknown, a string, a bool, a json.Number, a []any or an Object. Lists and objects are branches, and all other
// values are leaves. A dynamic attribute, such as `data`, has no type in the schema: the user's value decides its type.
package plain

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/big"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"golang.org/x/text/unicode/norm"
)

// The precision of OpenTofu's numbers.
const numberBits = 512

// Object is a map or an object.
type Object = map[string]any

// Unknown is a value that is known only after the apply.
type Unknown struct{}

// Of returns the plain form of a value. Lists, sets and tuples become slices. It decodes the placeholders in dynamic attributes.
func Of(value tftypes.Value) any {
	var (
		text    string
		flag    bool
		number  big.Float
		items   []tftypes.Value
		members map[string]tftypes.Value
	)
	switch {
	case !value.IsKnown():
		return Unknown{}
	case value.IsNull():
		return nil
	case value.As(&text) == nil:
		return text
	case value.As(&flag) == nil:
		return flag
	case value.As(&number) == nil:
		return json.Number(number.Text('f', -1))
	case value.As(&members) == nil:
		object := make(Object, len(members))
		for name, member := range members {
			if object[name] = Of(member); isDynamic(value.Type(), name) {
				object[name] = withoutPlaceholders(object[name])
			}
		}
		return object
	}
	must(value.As(&items))
	list := make([]any, len(items))
	for i, item := range items {
		list[i] = Of(item)
	}
	return list
}

// As converts a plain value to the type. It panics if they don't fit. For a dynamic type, it makes objects and tuples.
func As(wanted tftypes.Type, value any) tftypes.Value {
	if value != nil && value != (Unknown{}) && wanted.Is(tftypes.DynamicPseudoType) {
		wanted = typeOf(value)
	}
	switch value := value.(type) {
	case Unknown:
		return tftypes.NewValue(wanted, tftypes.UnknownValue)
	case json.Number:
		number, _, err := big.ParseFloat(string(value), 10, numberBits, big.ToNearestEven)
		must(err)
		return tftypes.NewValue(wanted, number)
	case []any:
		items := make([]tftypes.Value, len(value))
		for i, item := range value {
			items[i] = As(itemType(wanted, i), item)
		}
		return tftypes.NewValue(wanted, items)
	case Object:
		members := make(map[string]tftypes.Value, len(value))
		if object, ok := wanted.(tftypes.Object); ok {
			for name, memberType := range object.AttributeTypes {
				members[name] = As(memberType, value[name])
			}
		} else {
			for name, member := range value {
				members[name] = As(wanted.(tftypes.Map).ElementType, member)
			}
		}
		return tftypes.NewValue(wanted, members)
	}
	return tftypes.NewValue(wanted, value)
}

// With replaces some attributes of an object. The others keep their exact types, which a plain value does not have.
func With(object tftypes.Value, changed Object) tftypes.Value {
	return with(object, changed, func(_ tftypes.Value, value any) tftypes.Value { return As(tftypes.DynamicPseudoType, value) })
}

// With replaces attributes after a refresh. In a dynamic attribute, each map stays a map and each list a list, so that OpenTofu still
// hides the sensitive parts (see fit.go). A random token replaces a value that does not fit its type (see Withheld). A value that
// fits is never replaced, because other resources may read it through `ignore_changes`.
func (h Withholder) With(state tftypes.Value, changed Object) tftypes.Value {
	return with(state, changed, func(old tftypes.Value, value any) tftypes.Value {
		return fit(old, value, h.Token)
	})
}

func with(object tftypes.Value, changed Object, convert func(old tftypes.Value, value any) tftypes.Value) tftypes.Value {
	var members map[string]tftypes.Value
	must(object.As(&members))
	members = maps.Clone(members)
	objectType := object.Type().(tftypes.Object)
	for name, value := range changed {
		if old := members[name]; isDynamic(objectType, name) && old.IsKnown() && !old.IsNull() && value != nil && IsKnown(value) {
			members[name] = convert(old, value)
		} else {
			members[name] = As(objectType.AttributeTypes[name], value)
		}
	}
	return tftypes.NewValue(objectType, members)
}

func isDynamic(parent tftypes.Type, attribute string) bool {
	object, ok := parent.(tftypes.Object)
	return ok && object.AttributeTypes[attribute].Is(tftypes.DynamicPseudoType)
}

// IsKnown tells whether no part of the value is Unknown.
func IsKnown(value any) bool {
	isUnknown := func(part any) bool { return !IsKnown(part) }
	switch value := value.(type) {
	case []any:
		return !slices.ContainsFunc(value, isUnknown)
	case Object:
		return !slices.ContainsFunc(slices.Collect(maps.Values(value)), isUnknown)
	}
	return value != Unknown{}
}

// Parse reads JSON, and normalizes its texts to Unicode NFC. OpenTofu does the same to a state, so other forms would always
// look changed.
func Parse(text []byte) (any, error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	err := decoder.Decode(&value)
	return normalizeNFC(value), err
}

func normalizeNFC(value any) any {
	switch value := value.(type) {
	case string:
		return norm.NFC.String(value)
	case []any:
		for i, item := range value {
			value[i] = normalizeNFC(item)
		}
	case Object:
		object := make(Object, len(value))
		// Two names may normalize to the same one. Sorting makes the result repeatable.
		for _, name := range slices.Sorted(maps.Keys(value)) {
			object[norm.NFC.String(name)] = normalizeNFC(value[name])
		}
		return object
	}
	return value
}

func typeOf(value any) tftypes.Type {
	switch value := value.(type) {
	case bool:
		return tftypes.Bool
	case json.Number:
		return tftypes.Number
	case []any:
		types := make([]tftypes.Type, len(value))
		for i, item := range value {
			types[i] = typeOf(item)
		}
		return tftypes.Tuple{ElementTypes: types}
	case Object:
		types := make(map[string]tftypes.Type, len(value))
		for name, member := range value {
			types[name] = typeOf(member)
		}
		return tftypes.Object{AttributeTypes: types}
	}
	return tftypes.String
}

// itemType returns nil beyond the end of a tuple.
func itemType(list tftypes.Type, index int) tftypes.Type {
	switch list := list.(type) {
	case tftypes.Tuple:
		if index >= len(list.ElementTypes) {
			return nil
		}
		return list.ElementTypes[index]
	case tftypes.Set:
		return list.ElementType
	}
	return list.(tftypes.List).ElementType
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
