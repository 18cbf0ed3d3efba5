package provider

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"metad/integrations/client"
)

// watchHidden is called before a write replaces the data at a path, and its result after it. That returns a warning for each value that
// the write has hidden, uncovered or deleted while it was hidden. No plan shows those.
func watchHidden(ctx context.Context, api *client.Manage, path string) func() []string {
	before := readHidden(ctx, api, path)
	return func() (warnings []string) {
		after := readHidden(ctx, api, path)
		if before == nil || after == nil {
			return nil
		}
		for _, hidden := range slices.Sorted(maps.Keys(before)) {
			switch _, isLeft := after[hidden]; {
			case isLeft:
			case strings.HasPrefix(path, hidden+"/"):
				warnings = append(warnings, fmt.Sprintf("the hidden value of %s is visible again, because nothing is left below it", hidden))
			default:
				warnings = append(warnings, fmt.Sprintf("the hidden value of %s was deleted; metadctl undo brings it back", hidden))
			}
		}
		for _, hidden := range slices.Sorted(maps.Keys(after)) {
			if _, wasHidden := before[hidden]; !wasHidden && strings.HasPrefix(path, hidden+"/") {
				warnings = append(warnings, fmt.Sprintf("%s hides the value of %s, until everything below that is deleted", path, hidden))
			}
		}
		return warnings
	}
}

// readHidden returns the first page, or nil after a failure: older nodes lack the route.
func readHidden(ctx context.Context, api *client.Manage, path string) object {
	if page, _ := readDocument(ctx, api, "/v1/hidden"+path); page != nil {
		return membersOf(page.attributes["values"])
	}
	return nil
}
