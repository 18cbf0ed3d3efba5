package main

import (
	"fmt"
	"hash/maphash"
	"maps"
	"strings"
)

// This file is the sequential specification of the data tree, as docs/api.md and docs/concepts.md describe it.

// tree maps absolute paths to values. The path of the root is "".
type tree map[string]string

type condition struct {
	Path    string
	Absent  bool
	Present bool
	Equals  string
	Version int64
}

type edit struct {
	Kind   string // merge, replace, delete or deleteKey
	Path   string
	Values tree
}

type input struct {
	Kind       string // write, readTree, readStored or readKey
	Path       string
	AtVersion  int64 // 0 for the current version
	Conditions []condition
	Edits      []edit
	Key        string // the idempotency key
	IsStrict   bool   // a write of the manage API, which hides no value
}

type output struct {
	Status  string // ok, replayed, conditionFailed, conflict or unknown
	Version int64
	Values  tree
}

// state is immutable. Each applied write adds a state, so the chain holds all earlier versions and idempotency keys.
type state struct {
	values   tree
	version  int64
	key      string
	previous *state
	// digest identifies the values of this version and of all earlier ones.
	digest uint64
}

var digestSeed = maphash.MakeSeed()

func isAtOrBelow(path, branch string) bool {
	return path == branch || strings.HasPrefix(path, branch+"/")
}

func (t tree) filter(keep func(path string) bool) tree {
	kept := tree{}
	for path, value := range t {
		if keep(path) {
			kept[path] = value
		}
	}
	return kept
}

func (t tree) stored(branch string) tree {
	return t.filter(func(path string) bool { return isAtOrBelow(path, branch) })
}

// visible omits the values that have other values below them.
func (t tree) visible(branch string) tree {
	return t.stored(branch).filter(func(path string) bool { return len(t.stored(path)) == 1 })
}

func (t tree) edited(e edit) tree {
	kept := t.filter(func(path string) bool {
		if e.Kind == "deleteKey" {
			return path != e.Path
		}
		return e.Kind == "merge" || !isAtOrBelow(path, e.Path)
	})
	maps.Copy(kept, e.Values)
	return kept
}

func (s *state) holds(c condition) bool {
	stored := s.values.stored(c.Path)
	switch {
	case c.Absent:
		return len(stored) == 0
	case c.Present:
		return len(stored) > 0
	case c.Version == 0:
		return maps.Equal(s.values.visible(c.Path), tree{c.Path: c.Equals})
	}
	for past := s; past != nil && past.version >= c.Version; past = past.previous {
		if !maps.Equal(past.values.stored(c.Path), stored) {
			return false
		}
	}
	return len(stored) > 0 && c.Version <= s.version
}

func (s *state) write(in input) (output, *state) {
	for past := s; past != nil && in.Key != ""; past = past.previous {
		if past.key == in.Key {
			return output{Status: "replayed", Version: past.version}, s
		}
	}
	for _, c := range in.Conditions {
		if !s.holds(c) {
			return output{Status: "conditionFailed", Version: s.version}, s
		}
	}
	next := &state{values: s.values, version: s.version, key: in.Key, previous: s, digest: s.digest}
	written := tree{}
	for _, e := range in.Edits {
		next.values, written = next.values.edited(e), written.edited(e)
	}
	for path := range written {
		if !in.IsStrict {
			break
		}
		if len(next.values.stored(path)) > 1 {
			return output{Status: "conflict", Version: s.version}, s
		}
		for above := range s.values.visible("") {
			if _, isWritten := written[above]; !isWritten && isAtOrBelow(path, above) {
				delete(next.values, above)
			}
		}
	}
	if !maps.Equal(next.values, s.values) {
		next.version++
		next.digest = maphash.String(digestSeed, fmt.Sprint(s.digest, next.values))
	}
	return output{Status: "ok", Version: next.version}, next
}

// execute returns the only correct output, and the next state.
func (s *state) execute(in input) (output, *state) {
	shown := s
	for in.AtVersion != 0 && shown.version > in.AtVersion && shown.previous != nil {
		shown = shown.previous
	}
	out := output{Status: "ok", Version: shown.version}
	switch in.Kind {
	case "write":
		return s.write(in)
	case "readTree":
		out.Values = shown.values.visible(in.Path)
	case "readStored":
		out.Values = shown.values.stored(in.Path)
	case "readKey":
		out.Values = shown.values.filter(func(path string) bool { return path == in.Path })
	default:
		panic("unknown kind of operation: " + in.Kind)
	}
	return out, s
}
