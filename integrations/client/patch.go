package client

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
)

// snapshot is a state that a watch has received. Its trees are never modified, so several snapshots can share them.
type snapshot struct {
	State
	// The base for the next patch. It is empty if the node sends no patches.
	cursor string
}

// merged applies a JSON Merge Patch (RFC 7396) without modifying the target. It copies only the branches that it changes.
func merged(target, patch any) any {
	edits, isTree := patch.(Tree)
	if !isTree {
		return patch
	}
	old, _ := target.(Tree)
	if len(edits) == 0 && old != nil {
		return old
	}
	result := maps.Clone(old)
	if result == nil {
		result = Tree{}
	}
	for name, edit := range edits {
		if edit == nil {
			delete(result, name)
		} else {
			result[name] = merged(old[name], edit)
		}
	}
	return result
}

func cloned(tree Tree) Tree {
	result := maps.Clone(tree)
	for name, member := range tree {
		if branch, isTree := member.(Tree); isTree {
			result[name] = cloned(branch)
		}
	}
	return result
}

// ChangedPaths returns the sorted paths that differ between the values of two states, such as /hosts/i-7/ip, relative to the
// watched path. A branch that was added or removed is listed once, without the paths below it.
func ChangedPaths(before, after any) []string {
	paths := appendChanges(nil, before, after, "")
	slices.Sort(paths)
	return paths
}

func appendChanges(paths []string, before, after any, path string) []string {
	old, wasTree := before.(Tree)
	present, isTree := after.(Tree)
	if !wasTree || !isTree {
		if before != after {
			return append(paths, cmp.Or(path, "/"))
		}
		return paths
	}
	if reflect.ValueOf(old).UnsafePointer() == reflect.ValueOf(present).UnsafePointer() {
		return paths
	}
	for name, member := range present {
		paths = appendChanges(paths, old[name], member, path+"/"+name)
	}
	for name := range old {
		if present[name] == nil {
			paths = append(paths, path+"/"+name)
		}
	}
	return paths
}
