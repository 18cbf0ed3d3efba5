package provider

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// This file handles hidden values. If /a has a value and somebody adds /a/b through the key-value API, metad keeps the value of /a,
// but hides it from guests.
// A write of data deletes the hidden values at and below its path.

// This attribute lists the hidden values. So the plan shows their deletion, and the apply stops if another one has appeared since.
const hiddenAttributeName = "hidden_sha256"

var hiddenAttribute = schema.MapAttribute{
	Computed: true, ElementType: types.StringType,
	Description: "The hidden values in the data, by path. A value is hidden from guests while keys exist below its path. " +
		"Each entry contains a random string in place of the value, and the string changes when the value does. Changing the data deletes the hidden values",
}

// withholdChecksums replaces the checksums of hidden values with random tokens. A plan prints the attribute, and with a checksum
// its reader could test guesses of a secret.
func withholdChecksums(checksums object, withholder plain.Withholder) object {
	tokens := object{}
	for path, checksum := range checksums {
		tokens[path] = withholder.Token(checksum)
	}
	return tokens
}

// plannedHidden returns the planned hidden_sha256. It is empty if the data in `attribute` change, because their write deletes the
// hidden values. A new spelling, such as "1" for 1, is no change.
func plannedHidden(attribute string, config, prior object) any {
	if len(asObject(prior[hiddenAttributeName])) == 0 {
		return object{}
	}
	if !plain.IsKnown(config[attribute]) {
		return plain.Unknown{}
	}
	before, _ := normalizeData(prior[attribute], nil)
	if after, _ := normalizeData(config[attribute], nil); reflect.DeepEqual(before, after) {
		return prior[hiddenAttributeName]
	}
	return object{}
}

// readHiddenIn returns the checksums of the hidden values at and below a path. Call it after reading `data`: a write that is
// conditional on that version then deletes exactly these values.
func readHiddenIn(ctx context.Context, api *client.Manage, path string, data *remote) (object, error) {
	checksums := object{}
	if data == nil || len(asObject(data.attributes["value"])) == 0 {
		return checksums, nil
	}
	for cursor := ""; ; {
		page, err := readHiddenPage(ctx, api, path, cursor)
		if err != nil {
			return nil, err
		}
		for hidden, value := range asObject(page["values"]) {
			if !isAncestor(hidden, path) {
				checksums[hidden] = checksumOf([]byte(asString(value)))
			}
		}
		if cursor = asString(page["cursor"]); cursor == "" {
			return checksums, nil
		}
	}
}

// watchHiddenAbove finds the values above a path that a write uncovers. Call it before the write, and call the
// returned function afterwards to get a warning for each.
func watchHiddenAbove(ctx context.Context, api *client.Manage, path string) func() []string {
	first, firstErr := readHiddenPage(ctx, api, path, "")
	return func() (warnings []string) {
		second, err := readHiddenPage(ctx, api, path, "")
		if firstErr != nil || err != nil {
			return nil
		}
		before, after := asObject(first["values"]), asObject(second["values"])
		for _, hidden := range slices.Sorted(maps.Keys(before)) {
			if _, isStillHidden := after[hidden]; !isStillHidden && isAncestor(hidden, path) {
				warnings = append(warnings, fmt.Sprintf("the hidden value of %s is visible again, because no keys are left below that path to hide it from guests", hidden))
			}
		}
		return warnings
	}
}

func isAncestor(upper, path string) bool {
	return strings.HasPrefix(path, upper+"/")
}

func readHiddenPage(ctx context.Context, api *client.Manage, path, cursor string) (object, error) {
	query := url.Values{}
	if cursor != "" {
		query.Set("cursor", cursor)
	}
	answer, err := api.Query(ctx, "/v1/hidden"+path, query)
	if err != nil {
		return nil, err
	}
	page, err := documentOf(path, answer)
	if page == nil {
		return nil, err
	}
	return page.document, nil
}
