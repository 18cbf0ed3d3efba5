package agent

import (
	"bytes"
	"encoding/json"
	"errors"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"metad/integrations/agent/config"
	"metad/integrations/agent/render"
	"metad/integrations/client"
)

const self = "/self"

var errMissing = errors.New("the node has no metadata for this machine at the path")

// watchedPath returns a path that contains all keys of the resource. Below /self it is /self itself: a deeper 404 would
// not tell a removed value from a machine that is not registered.
func watchedPath(r config.Resource) string {
	watched := r.Prefix
	if r.Src == "" {
		watched = r.Keys[0]
	}
	if len(r.Keys) > 0 && allWithin(r.Keys, self) {
		return self
	}
	for !allWithin(r.Keys, watched) {
		watched = path.Dir(watched)
	}
	return watched
}

func allWithin(keys []string, root string) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { return !isWithin(key, root) })
}

func isWithin(key, root string) bool {
	return root == "/" || key == root || strings.HasPrefix(key, root+"/")
}

// snapshot is the value of a watched path.
type snapshot struct {
	path  string
	value any
}

// at returns nil for a missing key.
func (s snapshot) at(key string) any {
	value := s.value
	for name := range strings.SplitSeq(strings.TrimPrefix(key, s.path), "/") {
		if name != "" {
			tree, _ := value.(client.Tree)
			value = tree[name]
		}
	}
	return value
}

// contentOf returns the bytes that the destination should have.
func contentOf(r config.Resource, s snapshot) ([]byte, error) {
	needsSelf := slices.ContainsFunc(r.Keys, func(key string) bool { return isWithin(key, self) })
	if s.value == nil || (needsSelf && s.at(self) == nil) {
		return nil, errMissing
	}
	if r.Src == "" {
		return encode(s.at(r.Keys[0]))
	}
	store := render.Store{}
	for _, key := range r.Keys {
		flatten(store, path.Join("/", strings.TrimPrefix(key, r.Prefix)), s.at(key))
	}
	// Like confd, take an edited template without a restart.
	text, err := config.ReadFile(r.Src)
	if err != nil {
		return nil, err
	}
	return render.Render(filepath.Base(r.Src), text, store)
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
