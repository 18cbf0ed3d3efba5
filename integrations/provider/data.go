package provider

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"reflect"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

var dataKind = kind{
	name: "data",
	key:  "path",
	schema: schema.Schema{
		Description: "A value, or a branch with everything below it",
		Attributes: map[string]schema.Attribute{
			"path":     keyAttribute("A path such as /roles/web"),
			"value":    schema.DynamicAttribute{Required: true, Description: "A string, number, boolean, list or object"},
			hiddenName: hiddenAttribute,
		},
	},
	forms: map[string]form{"path": ownedPathForm, "value": dataForm},
	read:  readData,
	write: writeData,
	owns:  func(config object) string { return textOf(config["path"]) },
	plan:  planData,
}

func planData(config, prior object) (object, []string, error) {
	return object{hiddenName: plannedHidden("value", config, prior)}, nil, nil
}

func checkPath(text string) error {
	if clean := path.Clean("/" + text); clean != text {
		return fmt.Errorf("expected a path such as %q, not %q", clean, text)
	}
	return nil
}

func ownedPathForm(value any, _ object) (any, error) {
	if value == "/" {
		return nil, errors.New("a resource can't own the root; give each branch its own")
	}
	return value, checkPath(textOf(value))
}

func dataForm(value any, _ object) (any, error) {
	if value == nil {
		return nil, nil
	}
	return plain.Stored(value)
}

// readTree returns the stored tree as the attribute `value`. If there is none, that is nil, and the version is 0.
func readTree(ctx context.Context, api *client.Manage, path string) (*found, error) {
	answer, err := api.Read(ctx, "/v1/data"+path)
	if err != nil || !answer.Found {
		return &found{}, err
	}
	tree, err := plain.Parse(answer.Body)
	if err != nil {
		return nil, fmt.Errorf("the answer for %s is not JSON", path)
	}
	return &found{attributes: object{"value": tree}, version: answer.Version}, nil
}

func readData(ctx context.Context, api *client.Manage, prior object) (*found, error) {
	data, err := readTree(ctx, api, textOf(prior["path"]))
	if err != nil {
		return nil, err
	}
	// An empty list or object is not stored, but its resource exists.
	if expected, _ := plain.Stored(prior["value"]); data.version == 0 && expected != nil {
		return nil, nil
	}
	hidden, err := readHiddenIn(ctx, api, textOf(prior["path"]), data)
	if err != nil {
		return nil, err
	}
	data.attributes = object{"value": plain.Spelled(data.attributes["value"], prior["value"]), hiddenName: hidden}
	return data, nil
}

func writeData(ctx context.Context, api *client.Manage, c change) (written, error) {
	// Another spelling changes only the state. A write would delete hidden values.
	if c.before != nil {
		if stored, err := dataForm(c.before.attributes["value"], nil); err == nil && reflect.DeepEqual(stored, c.wanted["value"]) {
			return written{}, nil
		}
	}
	hiddenChanges := watchHiddenAbove(ctx, api, c.key)
	write := client.Write{Method: http.MethodPost, Path: "/v1/data" + c.key, Body: orEmpty(c.wanted["value"])}
	result, err := writeDocument(ctx, api, c, write)
	if err == nil {
		result.warnings = append(result.warnings, hiddenChanges()...)
	}
	return result, err
}

// orEmpty returns the document that replaces a path by this tree.
func orEmpty(tree any) any {
	if tree == nil {
		return object{}
	}
	return tree
}
