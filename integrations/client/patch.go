package client

import (
	"cmp"
	"maps"
	"slices"
)

// snapshot is a state that a watch has received. Its trees are never modified, so several snapshots can share them.
type snapshot struct {
	State
	// The base for the next patch. It is empty if the node sends no patches.
	cursor string
}

// export returns a deep copy of the state, so that a caller who modifies it cannot corrupt the base of the next patch.
func (s snapshot) export() State {
	s.Value = merged(nil, s.Value)
	return s.State
}

// merged applies a JSON Merge Patch (RFC 7396) without modifying the target.
func merged(target, patch any) any {
	edits, isTree := patch.(Tree)
	if !isTree {
		return patch
	}
	old, _ := target.(Tree)
	result := make(Tree, max(len(old), len(edits)))
	maps.Copy(result, old)
	for name, edit := range edits {
		if edit == nil {
			delete(result, name)
		} else {
			result[name] = merged(old[name], edit)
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
