package render

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Store has the values that a template sees, by their paths below its prefix. Its methods are confd's template functions of the
// same names.
type Store map[string]string

type pair struct {
	Key, Value string
}

// pairs is a distinct type so that `reverse` does not match it. confd's `reverse` also leaves the result of `gets` unchanged.
type pairs []pair

func (s Store) exists(key string) bool {
	_, found := s[key]
	return found
}

func (s Store) get(key string) (pair, error) {
	value, err := s.getv(key)
	return pair{key, value}, err
}

func (s Store) getv(key string, fallback ...string) (string, error) {
	if value, found := s[key]; found {
		return value, nil
	}
	if len(fallback) > 0 {
		return fallback[0], nil
	}
	return "", fmt.Errorf("the key %q is missing", key)
}

func (s Store) gets(pattern string) (pairs, error) {
	found := pairs{}
	for key, value := range s {
		matches, err := path.Match(pattern, key)
		if err != nil {
			return nil, err
		}
		if matches {
			found = append(found, pair{key, value})
		}
	}
	slices.SortFunc(found, func(a, b pair) int { return strings.Compare(a.Key, b.Key) })
	return found, nil
}

// getvs sorts by value, not by key.
func (s Store) getvs(pattern string) ([]string, error) {
	found, err := s.gets(pattern)
	values := make([]string, len(found))
	for i, one := range found {
		values[i] = one.Value
	}
	slices.Sort(values)
	return values, err
}

func (s Store) ls(dir string) []string {
	leaves, branches := s.children(dir)
	if s.exists(dir) {
		leaves = append(leaves, path.Base(dir))
	}
	return sortedSet(append(leaves, branches...))
}

func (s Store) lsdir(dir string) []string {
	_, branches := s.children(dir)
	return sortedSet(branches)
}

// children returns the names directly below dir. Like confd, it returns no branches for the root.
func (s Store) children(dir string) (leaves, branches []string) {
	dir = path.Clean(dir)
	prefix := strings.TrimSuffix(dir, "/") + "/"
	for key := range s {
		rest, isBelow := strings.CutPrefix(key, prefix)
		name, _, isBranch := strings.Cut(rest, "/")
		switch {
		case !isBelow || name == "":
		case !isBranch:
			leaves = append(leaves, name)
		case dir != "/":
			branches = append(branches, name)
		}
	}
	return leaves, branches
}

// sortedSet never returns nil, which `toJson` would write as null.
func sortedSet(names []string) []string {
	slices.Sort(names)
	return append([]string{}, slices.Compact(names)...)
}
