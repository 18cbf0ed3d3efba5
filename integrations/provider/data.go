package provider

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// This file defines the resource metad_data, which owns one path of the metadata tree and everything below it.

var dataKind = kind{
	name: "data",
	key:  "path",
	schema: schema.Schema{
		Description: "Manages one path of the metadata tree: a single value, or a subtree",
		Attributes: map[string]schema.Attribute{
			"path":              keyAttribute("The path of the data, such as /roles/web"),
			"value":             schema.DynamicAttribute{Required: true, Description: "A string, number, boolean, list or object. It replaces everything at the path"},
			hiddenAttributeName: hiddenAttribute,
		},
	},
	normalizers: map[string]normalizer{"path": normalizeOwnedPath, "value": normalizeData},
	read:        readData,
	write:       writeData,
	owns:        ownedByData,
	preview:     previewData,
	checkFree:   checkDataFree,
	plan:        planData,
}

func ownedByData(data object) []place {
	if path, isKnown := data["path"].(string); isKnown {
		return []place{{inData, path}}
	}
	return nil
}

func planData(config, prior object, _ adopted) (object, []string, error) {
	if config["path"] != prior["path"] {
		return object{hiddenAttributeName: object{}}, nil, nil
	}
	return object{hiddenAttributeName: plannedHidden("value", config, prior)}, nil, nil
}

func checkPath(text string) error {
	if clean := path.Clean("/" + text); clean != text {
		return fmt.Errorf("expected a path such as %q, not %q", clean, text)
	}
	return nil
}

func normalizeOwnedPath(value any, _ object) (any, error) {
	if value == "/" {
		return nil, errors.New("a resource can't own the root path; use a separate metad_data resource for each top-level path")
	}
	return value, checkPath(asString(value))
}

func normalizeData(value any, _ object) (any, error) {
	if value == nil {
		return nil, nil
	}
	return plain.Stored(value)
}

// readTree returns the stored tree as the attribute `value`. If the path is missing, the result has no attributes, and the
// version 0.
func readTree(ctx context.Context, api *client.Manage, path string) (*remote, error) {
	answer, err := api.Query(ctx, "/v1/data"+path, url.Values{})
	if err != nil || !answer.Found {
		return &remote{}, err
	}
	tree, err := plain.Parse(answer.Body)
	if err != nil {
		return nil, fmt.Errorf("the response for %s is not JSON", path)
	}
	return &remote{attributes: object{"value": tree}, version: answer.Version}, nil
}

func readData(ctx context.Context, api *client.Manage, prior object) (*remote, error) {
	data, err := readTree(ctx, api, asString(prior["path"]))
	if err != nil {
		return nil, err
	}
	// metad stores nothing for an empty list or object. So a missing path means that the resource is gone only if its value is not empty.
	if expected, _ := plain.Stored(prior["value"]); data.version == 0 && expected != nil {
		return nil, nil
	}
	hidden, err := readHiddenIn(ctx, api, asString(prior["path"]), data)
	if err != nil {
		return nil, err
	}
	data.attributes = object{"value": plain.ShapedLike(data.attributes["value"], prior["value"]), hiddenAttributeName: hidden}
	return data, nil
}

func writeData(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	if c.before != nil && c.key != c.priorKey {
		return moveData(ctx, api, c)
	}
	// If only the spelling differs, as with 1 and "1", write nothing. A write would delete hidden values.
	if c.before != nil {
		if stored, err := normalizeData(c.before.attributes["value"], nil); err == nil && reflect.DeepEqual(stored, c.wanted["value"]) {
			return writeResult{}, nil
		}
	}
	hiddenWarnings := watchHiddenAbove(ctx, api, c.key)
	write := client.Write{Method: http.MethodPost, Path: "/v1/data" + c.key, Body: orEmpty(c.wanted["value"])}
	result, err := writeDocument(ctx, api, c, write)
	if err == nil {
		result.warnings = append(result.warnings, hiddenWarnings()...)
	}
	return result, err
}

// moveData deletes the old path and writes the new one, in one batch.
func moveData(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	var b batch
	b.require(inData, c.priorKey, c.before)
	if !isAncestor(c.priorKey, c.key) {
		free, err := readIfFree(ctx, api, c.key, c.priorKey)
		if err != nil {
			return writeResult{}, err
		}
		b.require(inData, c.key, free)
	}
	b.remove("/v1/data" + c.priorKey)
	b.add("post", "/v1/data"+c.key, orEmpty(c.wanted["value"]))
	// If one path contains the other, it is enough to watch the upper one, which sorts first.
	hiddenWarnings := watchHiddenAbove(ctx, api, min(c.key, c.priorKey))
	otherWarnings := func() []string { return nil }
	if c.relocates {
		otherWarnings = watchHiddenAbove(ctx, api, max(c.key, c.priorKey))
	}
	answer, err := b.send(ctx, api)
	if err != nil {
		return writeResult{}, err
	}
	return writeResult{warnings: slices.Concat(answer.Warnings, hiddenWarnings(), otherWarnings())}, nil
}

func previewData(w plannedWrite) client.Write {
	var b batch
	if w.prior != nil {
		b.remove("/v1/data" + asString(w.prior["path"]))
	}
	b.add("post", "/v1/data"+asString(w.config["path"]), orEmpty(w.wanted["value"]))
	return b.preview()
}

func checkDataFree(ctx context.Context, api *client.Manage, w plannedWrite) error {
	path, own := asString(w.config["path"]), asString(w.prior["path"])
	if own != "" && (path == own || isAncestor(own, path)) {
		return nil
	}
	_, err := readIfFree(ctx, api, path, own)
	return err
}

// readIfFree reads a path that a resource wants to take, and refuses if others have data there. Data at or below `own`, the
// resource's present path, is allowed. `own` may be empty.
func readIfFree(ctx context.Context, api *client.Manage, path, own string) (*remote, error) {
	data, err := readTree(ctx, api, path)
	if err != nil || data.version == 0 {
		return data, err
	}
	if !isAncestor(path, own) {
		return nil, refusal{error: errExists}
	}
	hidden, err := readHiddenIn(ctx, api, path, data)
	if err != nil {
		return nil, err
	}
	// The path is above `own`. It is free if all its values, hidden or not, are at or below `own`.
	isFree := !slices.ContainsFunc(slices.Collect(maps.Keys(hidden)), func(at string) bool { return at != own && !isAncestor(own, at) })
	tree := data.attributes["value"]
	for name := range strings.SplitSeq(own[len(path)+1:], "/") {
		branch := asObject(tree)
		tree = branch[name]
		isFree = isFree && len(branch) == 1 && tree != nil
	}
	if !isFree {
		return nil, refusal{error: fmt.Errorf("%s contains other data besides %s. Nothing was written. To manage that data with this resource, import %[1]s", path, own)}
	}
	return data, nil
}

// orEmpty turns a nil tree into an empty object. Writing that empties the path.
func orEmpty(tree any) any {
	if tree == nil {
		return object{}
	}
	return tree
}
