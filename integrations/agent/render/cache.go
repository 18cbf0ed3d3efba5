package render

import (
	"path"
	"regexp"
	"slices"
	"text/template"
)

// The template functions whose results can change although the metadata stays the same.
var volatileFunctions = regexp.MustCompile(`datetime|fileExists|lookup`)

// With more changed values, checking them against each pattern could take longer than a render.
const maxCheckedChanges = 100

// Cache skips the render of a template if none of the values that it read last time has changed. A template that loops over
// the members of a large cluster takes a second, and most changes concern values that it never reads. The zero value is empty.
type Cache struct {
	text   string
	store  Store
	reads  reads
	result []byte
}

// reads records how a template has used its store.
type reads struct {
	keys     map[string]bool
	patterns []string
}

// Render is like the function Render. The caller must not modify the store afterward, or the result.
func (c *Cache) Render(name, text string, store Store, fileChecks FileChecks) ([]byte, error) {
	if c.store != nil && text == c.text && c.isValidFor(store) {
		c.store = store
		return c.result, nil
	}
	*c = Cache{}
	used := reads{keys: map[string]bool{}}
	result, err := execute(name, text, used.recording(store, functions(store, fileChecks)))
	if err == nil && !volatileFunctions.MatchString(text) {
		*c = Cache{text, store, used, result}
	}
	return result, err
}

// isValidFor is false if any key was added or removed, so `exists`, `ls` and `lsdir` need no record.
func (c *Cache) isValidFor(store Store) bool {
	changes := 0
	for key, value := range store {
		old, existed := c.store[key]
		if existed && old == value {
			continue
		}
		matches := func(pattern string) bool {
			isMatch, err := path.Match(pattern, key)
			return isMatch || err != nil
		}
		if changes++; !existed || changes > maxCheckedChanges || c.reads.keys[key] || slices.ContainsFunc(c.reads.patterns, matches) {
			return false
		}
	}
	return len(store) == len(c.store)
}

// recording replaces each function that returns values of the store with one that also records the read.
func (r *reads) recording(store Store, all template.FuncMap) template.FuncMap {
	key := func(key string) string {
		r.keys[key] = true
		return key
	}
	pattern := func(pattern string) string {
		r.patterns = append(r.patterns, pattern)
		return pattern
	}
	all["get"] = func(name string) (pair, error) { return store.get(key(name)) }
	all["getv"] = func(name string, fallback ...string) (string, error) { return store.getv(key(name), fallback...) }
	all["gets"] = func(text string) (pairs, error) { return store.gets(pattern(text)) }
	all["getvs"] = func(text string) ([]string, error) { return store.getvs(pattern(text)) }
	return all
}
