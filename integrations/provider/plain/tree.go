package plain

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// metad stores data as a tree whose leaves are all strings, and a list as a branch with the names 0, 1, 2 and so on. This file
// converts between such trees and typed values.

// numberPattern matches the texts that are safe to treat as numbers: OpenTofu returns them with the same digits, unlike "007" or "1.50".
var numberPattern = regexp.MustCompile(`^(0|-?[1-9]\d{0,14}|-?(0|[1-9]\d{0,8})\.\d{0,5}[1-9])$`)

// Stored returns the tree that metad stores for a known value: a string, an Object of trees, or nil for nothing.
func Stored(value any) (any, error) {
	switch value := value.(type) {
	case nil:
		return "", nil
	case json.Number:
		// Refuse infinity now. Otherwise the write would succeed, and OpenTofu would then fail to save the state.
		if strings.HasSuffix(string(value), "Inf") {
			return nil, errors.New("a number is infinite; look for a division by zero")
		}
	case []any:
		return Stored(byIndex(value))
	case Object:
		branch := Object{}
		for name, member := range value {
			if err := CheckName(name); err != nil {
				return nil, err
			}
			tree, err := Stored(member)
			if err != nil {
				return nil, err
			}
			if tree != nil {
				branch[name] = tree
			}
		}
		if len(branch) == 0 {
			return nil, nil
		}
		return branch, nil
	}
	return fmt.Sprint(value), nil
}

// CheckName refuses a name that is not exactly one segment of a path.
func CheckName(name string) error {
	if name == "" || name == "." || name == ".." || strings.Contains(name, "/") {
		return fmt.Errorf(`%q is not a single path segment; expected a name that has no "/", and is not empty, "." or ".."`, name)
	}
	return nil
}

// ShapedLike converts a stored tree, whose leaves are all strings, to the types of `like`, so that a plan shows only real changes. For
// example, "80" becomes the number 80 unless `like` has a string there. Where `like` has nothing, it guesses lists, numbers and booleans.
func ShapedLike(tree, like any) any {
	if stored, err := Stored(like); like != nil && err == nil && reflect.DeepEqual(stored, tree) {
		return like
	}
	if text, ok := tree.(string); ok {
		return leafLike(text, like)
	}
	branch, _ := tree.(Object)
	members, wasObject := like.(Object)
	if list, ok := like.([]any); ok {
		members = byIndex(list)
	}
	object := Object{}
	for name, member := range members {
		stored, err := Stored(member)
		if wasObject && err == nil && reflect.DeepEqual(stored, branch[name]) {
			object[name] = member
		}
	}
	for name, member := range branch {
		if _, isKept := object[name]; !isKept {
			object[name] = ShapedLike(member, members[name])
		}
	}
	if wasObject {
		return object
	}
	return listIfIndexed(object)
}

func leafLike(text string, like any) any {
	if _, wasText := like.(string); wasText {
		return text
	}
	if text == "true" || text == "false" {
		return text == "true"
	}
	if numberPattern.MatchString(text) {
		return json.Number(text)
	}
	return text
}

// WithLists turns each branch whose names are 0 to n-1 into a list.
func WithLists(tree any) any {
	branch, ok := tree.(Object)
	if !ok {
		return tree
	}
	object := make(Object, len(branch))
	for name, member := range branch {
		object[name] = WithLists(member)
	}
	return listIfIndexed(object)
}

// childrenOf returns the members of an object, or the items of a list by index.
func childrenOf(value any) Object {
	if list, isList := value.([]any); isList {
		return byIndex(list)
	}
	members, _ := value.(Object)
	return members
}

func byIndex(list []any) Object {
	object := make(Object, len(list))
	for i, item := range list {
		object[strconv.Itoa(i)] = item
	}
	return object
}

func listIfIndexed(object Object) any {
	if len(object) == 0 {
		return object
	}
	list := make([]any, len(object))
	for i := range list {
		item, ok := object[strconv.Itoa(i)]
		if !ok {
			return object
		}
		list[i] = item
	}
	return list
}
