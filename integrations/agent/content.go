package agent

import (
	"bytes"
	"encoding/json"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"metad/integrations/agent/config"
	"metad/integrations/agent/render"
	"metad/integrations/client"
)

// This file decides which metadata paths a resource needs, and turns their values into the content of its destination file.

// Each machine finds its own metadata at this path.
const self = "/self"

// The paths of cloud-init's documents. Each must be watched by itself, because a read of a parent path does not include it.
var documentPaths = regexp.MustCompile(`^/(latest|\d{4}-\d\d-\d\d|openstack|nocloud|1\.0/(meta|user)-data)(/|$)`)

// watchedPaths returns the paths that contain the keys of the resource: each document, and one path for all other keys.
func watchedPaths(r config.Resource) []string {
	var paths, others []string
	for _, key := range r.Keys {
		if documentPaths.MatchString(key) {
			paths = append(paths, key)
		} else {
			others = append(others, key)
		}
	}
	switch {
	case others == nil && paths != nil:
		return paths
	case others != nil && allWithin(others, self):
		// Watch all of /self. From a 404 for a deeper path, the agent could not tell a removed value from an unregistered
		// machine.
		return append(paths, self)
	case r.Src == "":
		return others
	}
	watched := r.Prefix
	for !allWithin(others, watched) {
		watched = path.Dir(watched)
	}
	return append(paths, watched)
}

func allWithin(keys []string, root string) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { return !isWithin(key, root) })
}

func isWithin(key, root string) bool {
	return root == "/" || key == root || strings.HasPrefix(key, root+"/")
}

// snapshot has the value of each watched path.
type snapshot map[string]any

// at returns nil for a missing key.
func (s snapshot) at(key string) any {
	value, isWatched := s[key]
	if isWatched || key == "/" {
		return value
	}
	tree, _ := s.at(path.Dir(key)).(client.Tree)
	return tree[path.Base(key)]
}

// contentOf returns the bytes that the destination should have.
func contentOf(r config.Resource, s snapshot, cache *render.Cache, fileChecks render.FileChecks) ([]byte, error) {
	if r.Src == "" {
		return encode(s.at(r.Keys[0]))
	}
	store := render.Store{}
	for _, key := range r.Keys {
		flatten(store, path.Join("/", strings.TrimPrefix(key, r.Prefix)), s.at(key))
	}
	// Read the template each time, so that an edit takes effect without a restart, as in confd.
	text, err := config.ReadFile(r.Src)
	if err != nil {
		return nil, err
	}
	return cache.Render(filepath.Base(r.Src), text, store, fileChecks)
}

func flatten(store render.Store, key string, value any) {
	switch value := value.(type) {
	case string:
		store[key] = value
	case client.Tree:
		for name, member := range value {
			flatten(store, path.Join(key, name), member)
		}
	}
}

func encode(value any) ([]byte, error) {
	if _, isTree := value.(client.Tree); !isTree {
		text, _ := value.(string)
		return []byte(text), nil
	}
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err := encoder.Encode(value)
	return encoded.Bytes(), err
}
