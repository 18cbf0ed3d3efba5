package provider

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// object has the attributes of a resource, or the members of a document of the API.
type object = plain.Object

// kind describes one resource type, such as metad_host: its schema, and how to read and write it. `lifecycle` does the rest,
// which is the same for all types.
//
// In this package, `prior` is a resource's state, and `config` is its configuration. A "document" is a JSON object of the API.
type kind struct {
	// name is the name of the type without `metad_`.
	name string
	// key is the attribute that identifies a resource in the cluster.
	key    string
	schema schema.Schema
	// normalizers has a function for each attribute that needs validation or has several spellings.
	normalizers map[string]normalizer
	// read returns nil if the resource is gone. `prior` says which parts it manages, and how they are spelled.
	read func(ctx context.Context, api *client.Manage, prior object) (*remote, error)
	// write applies the change. It fails with 412 if the resource has changed since `c.before` was read.
	write func(ctx context.Context, api *client.Manage, c change) (writeResult, error)
	// owns returns the known places that a resource owns (see `place`). The first one belongs to its key. If the key is unknown,
	// the list is empty.
	owns func(resource object) []place
	// preview returns the request for a dry run of the write.
	preview func(w plannedWrite) client.Write
	// checkFree returns a refusal if the write would overwrite something that the resource does not own.
	checkFree func(ctx context.Context, api *client.Manage, w plannedWrite) error

	// The rest is optional.

	// imported turns an import id into the `prior` for `read`. By default, the id is the key.
	imported func(id string) object
	// checkNew validates the key of a new resource. Existing resources may have keys that it refuses.
	checkNew func(key string) error
	// plan returns the computed attributes, and warnings. `prior` is nil for a new resource.
	plan func(config, prior object, a adopted) (object, []string, error)
	// checkPlan runs just before an update. It returns an error if the update would not do what the plan has shown.
	checkPlan func(plan, config, prior object) error
}

// normalizer validates a known attribute, and returns its canonical form: the one spelling in which values are compared. Other
// attributes in `all` may be unknown.
type normalizer func(value any, all object) (any, error)

// remote is a resource as it was read from the cluster.
type remote struct {
	// document is the API's response. It also has the parts that the resource does not manage, such as DHCP leases.
	document object
	// attributes has the managed parts, with the names of the schema.
	attributes object
	// version is the cluster's version at the read. It is 0 for a data path at which nothing is stored.
	version uint64
	// data is the data path of a host or a profile. It is nil if the resource does not manage that path.
	data *remote
}

// change is one creation, update or removal of a resource.
type change struct {
	// priorKey differs from key if an update moves the resource.
	key, priorKey string
	// relocates is set if the resource moves to an unrelated key: one that is neither above nor below priorKey.
	relocates bool
	// before is the resource as it was read just before the write. It is nil for a new resource.
	before *remote
	// wanted has the canonical forms of the configuration. It is nil for a removal.
	wanted object
	// config has the attributes in the user's spelling. Unlike `wanted`, it distinguishes null from empty. In an update, it has
	// the values of the plan, including computed ones: see `plannedConfig`.
	config object
}

// writeResult is the outcome of a write that was applied.
type writeResult struct {
	warnings []string
	// computed has values for the attributes that the plan has left unknown.
	computed object
	// incomplete is the error of a step that has failed after the write.
	incomplete error
}

func (k kind) describe(resource object) string {
	return fmt.Sprintf("the %s %q", k.name, resource[k.key])
}

// overlap tells whether the keys of two resources name the same place, or one place inside the other.
func (k kind) overlap(a, b object) bool {
	first, second := k.owns(a), k.owns(b)
	return len(first) > 0 && len(second) > 0 && first[0].overlaps(second[0])
}

// relocates tells whether the resource may move to an unrelated place: the key of `config` is unknown, or does not overlap that
// of `prior`.
func (k kind) relocates(prior, config object) bool {
	return prior[k.key] != config[k.key] && !k.overlap(prior, config)
}

// removedBy returns the places that are emptied when `prior` changes to `config`, or is removed. Addresses don't count: they
// hold no data, and the host that takes one waits until it is released.
func (k kind) removedBy(prior, config object) []place {
	kept := k.owns(config)
	return slices.DeleteFunc(k.owns(prior), func(p place) bool { return p.tree == inAddresses || slices.Contains(kept, p) })
}

// canonical returns the canonical form of each attribute.
func (k kind) canonical(resource object) (object, error) {
	result := maps.Clone(resource)
	for name, normalize := range k.normalizers {
		var err error
		if result[name], err = normalize(resource[name], resource); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return result, nil
}

// differences returns the attributes of `fresh` that don't mean the same as in `prior`.
func (k kind) differences(prior, fresh object) object {
	changed := object{}
	for name, value := range fresh {
		if !k.areEquivalent(name, prior[name], value, prior) {
			changed[name] = value
		}
	}
	return changed
}

func (k kind) areEquivalent(name string, a, b any, all object) bool {
	if normalize := k.normalizers[name]; normalize != nil {
		normalA, errA := normalize(a, all)
		normalB, errB := normalize(b, all)
		if errA == nil && errB == nil {
			a, b = normalA, normalB
		}
	}
	return reflect.DeepEqual(a, b)
}

// keyAttribute returns the attribute that identifies a resource. It has no plan modifier: ModifyPlan decides whether a new key
// replaces the resource.
func keyAttribute(description string) schema.Attribute {
	return schema.StringAttribute{Required: true, Description: description}
}

// checkAbsent returns a refusal if the API already has something at this route.
func checkAbsent(ctx context.Context, api *client.Manage, route string) error {
	answer, err := api.Query(ctx, route, url.Values{})
	if err == nil && answer.Found {
		return refusal{error: errExists}
	}
	return err
}

// readDocument returns nil if the path is missing.
func readDocument(ctx context.Context, api *client.Manage, path string) (*remote, error) {
	answer, err := api.Query(ctx, path, url.Values{})
	if err != nil {
		return nil, err
	}
	return documentOf(path, answer)
}

func documentOf(path string, answer client.Answer) (*remote, error) {
	if !answer.Found {
		return nil, nil
	}
	value, err := plain.Parse(answer.Body)
	document, ok := value.(object)
	if err != nil || !ok {
		return nil, fmt.Errorf("the response for %s is not a JSON object", path)
	}
	return &remote{document: document, version: answer.Version}, nil
}

// putDocument writes or removes a network or a range. If the key changes, it creates the new document, and then removes the old
// one. That takes two writes, because a batch can't contain networks.
func putDocument(ctx context.Context, api *client.Manage, c change, route string, document object) (writeResult, error) {
	write := client.Write{Method: http.MethodPut, Path: route + c.key, Body: document}
	if !c.relocates {
		return writeDocument(ctx, api, c, write)
	}
	result, err := writeDocument(ctx, api, change{wanted: c.wanted}, write)
	if err != nil {
		return writeResult{}, err
	}
	removed, err := writeDocument(ctx, api, change{before: c.before}, client.Write{Path: route + c.priorKey})
	if err != nil {
		result.incomplete = fmt.Errorf("%q may still exist in the cluster, but is no longer tracked in the state; remove it with metadctl. The cause: %v", c.priorKey, err)
	}
	result.warnings = append(result.warnings, removed.warnings...)
	return result, nil
}

// writeDocument replaces or removes the document at a path, on the condition that it is still as in `c.before`.
func writeDocument(ctx context.Context, api *client.Manage, c change, write client.Write) (writeResult, error) {
	if c.before != nil {
		write.IfVersion = c.before.version
	}
	write.Query = url.Values{} // A "?" in the path is a part of a name.
	write.IfAbsent = write.IfVersion == 0
	if c.wanted == nil {
		write.Method, write.Body = http.MethodDelete, nil
	}
	answer, err := api.Write(ctx, write)
	return writeResult{warnings: answer.Warnings}, err
}

// objectOf returns nil for a null value.
func objectOf(value tftypes.Value) object {
	return asObject(plain.Of(value))
}

// asObject, asList and asString return the zero value for null, and for another type.

func asObject(value any) object {
	members, _ := value.(object)
	return members
}

func asList(value any) []any {
	items, _ := value.([]any)
	return items
}

func asString(value any) string {
	text, _ := value.(string)
	return text
}

func asStrings(list any) ([]string, error) {
	texts := []string{}
	for _, item := range asList(list) {
		text, ok := item.(string)
		if !ok {
			return nil, errors.New("expected only strings, and no null")
		}
		texts = append(texts, text)
	}
	return texts, nil
}

// stringsOf is like asStrings, but returns nil instead of an error, as for a list with an unknown item.
func stringsOf(list any) []string {
	texts, _ := asStrings(list)
	return texts
}

// normalizeSet sorts a set of strings. Null is the empty set.
func normalizeSet(value any, _ object) (any, error) {
	texts, err := asStrings(value)
	slices.Sort(texts)
	return slices.Compact(texts), err
}

// normalizeList keeps the order of a list of strings. Null is the empty list.
func normalizeList(value any, _ object) (any, error) {
	return asStrings(value)
}

// distinct removes duplicates from a list of the API, as a set attribute requires. A missing list becomes an empty one.
func distinct(list any) []any {
	items := []any{}
	for _, item := range asList(list) {
		if !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return items
}

func normalizeName(value any, _ object) (any, error) {
	return value, plain.CheckName(asString(value))
}

func normalizeSession(value any, _ object) (any, error) {
	if !slices.Contains([]any{nil, "off", "reported", "required"}, value) {
		return nil, fmt.Errorf(`expected "off", "reported" or "required", not %q`, value)
	}
	return value, nil
}
