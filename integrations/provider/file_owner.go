package provider

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"golang.org/x/text/unicode/norm"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// fileOwner is a type of record that has boot files: hosts or profiles. Its methods do the work that metad_host and metad_profile
// share. A record has a name, and its resource may also manage one path of the data, such as /nodes/web-1 for the host web-1.
type fileOwner struct {
	// tree names the type in the conditions of a batch, and in messages. route and dataRoot are prefixes for a record's name.
	tree, route, dataRoot string
}

var (
	hosts    = fileOwner{inHosts, "/v1/hosts/", "/nodes/"}
	profiles = fileOwner{inProfiles, "/v1/profiles/", "/profiles/"}
)

// recordAdder adds the operation that creates or changes a record to the batch.
type recordAdder func(c change, files bootFiles, b *batch) error

// With this suffix in the import id, as in "web-1/without-data", the resource does not manage the record's data.
const withoutDataSuffix = "/without-data"

// withSharedAttributes adds the attributes that hosts and profiles have in common.
func (o fileOwner) withSharedAttributes(attributes map[string]schema.Attribute) map[string]schema.Attribute {
	maps.Copy(attributes, map[string]schema.Attribute{
		"name":                 keyAttribute("Name of the " + o.tree),
		"data":                 schema.DynamicAttribute{Optional: true, Description: "The metadata to store at " + o.dataPathOf("NAME") + ". If omitted, the provider does not manage that path"},
		"boot_files":           schema.MapAttribute{Optional: true, ElementType: types.StringType, Description: "cloud-init files as text, by name: user-data, vendor-data, meta-data, network-config or network_data.json"},
		"boot_files_base64":    schema.MapAttribute{Optional: true, ElementType: types.StringType, Description: "Like boot_files, but with base64-encoded contents"},
		"boot_files_wo":        schema.MapAttribute{Optional: true, WriteOnly: true, ElementType: types.StringType, Description: "Like boot_files, but write-only: the contents are not stored in the state or the plan"},
		"boot_files_base64_wo": schema.MapAttribute{Optional: true, WriteOnly: true, ElementType: types.StringType, Description: "Like boot_files_base64, but write-only: the contents are not stored in the state or the plan"},
		"boot_files_sha256":    schema.MapAttribute{Computed: true, ElementType: types.StringType, Description: "The SHA-256 checksum of each boot file, by name"},
		"merge": schema.BoolAttribute{Optional: true, Description: "Whether this resource's user-data and vendor-data are merged with those of earlier profiles, " +
			"instead of replacing them. If omitted, the provider does not manage this setting"},
		hiddenAttributeName: hiddenAttribute,
	})
	return attributes
}

func (o fileOwner) dataPathOf(name string) string {
	return o.dataRoot + name
}

// owns returns the places of the record and its data. Unknown data does not count yet, because it may turn out to be null.
func (o fileOwner) owns(resource object) []place {
	name, isKnown := resource["name"].(string)
	if !isKnown {
		return nil
	}
	places := []place{{o.tree, name}}
	if data := resource["data"]; data != nil && data != (plain.Unknown{}) {
		places = append(places, place{inData, o.dataPathOf(name)})
	}
	return places
}

// imported returns the `prior` for the first read. Its empty `data` makes that read include the data.
func (fileOwner) imported(id string) object {
	name, omitsData := strings.CutSuffix(id, withoutDataSuffix)
	if omitsData {
		return object{"name": name}
	}
	return object{"name": name, "data": []any{}}
}

func adviceToKeepData(noun string, prior object) string {
	return fmt.Sprintf("To stop managing the data of the %s without deleting it, run `tofu state rm` for the resource, and import it as %q", noun, asString(prior["name"])+withoutDataSuffix)
}

func (o fileOwner) plan(config, prior object, a adopted) (computed object, warnings []string, err error) {
	files, err := bootFilesOf(config)
	if err != nil {
		return nil, nil, err
	}
	computed = object{checksumsAttributeName: files.plannedChecksums(asObject(prior[checksumsAttributeName]))}
	computed[hiddenAttributeName] = plannedHidden("data", config, prior)
	if prior == nil {
		return computed, nil, nil
	}
	subject := place{o.tree, asString(prior["name"])}
	if config["merge"] == nil && prior["merge"] == true {
		warnings = append(warnings, fmt.Sprintf("%s still merges its boot files with those of earlier profiles, because removing the merge attribute does not reset the setting; to turn merging off, set merge = false", subject))
	}
	if a.keepsFiles(config) && len(asObject(prior[checksumsAttributeName])) > 0 {
		computed[checksumsAttributeName] = prior[checksumsAttributeName]
		warnings = append(warnings, fmt.Sprintf("%s keeps its imported boot files; to remove them, set boot_files = {}", subject))
	}
	if path := o.dataPathOf(asString(prior["name"])); config["data"] == nil && a.Data {
		warnings = append(warnings, fmt.Sprintf("%s has no data attribute, so its imported data at %s is kept but no longer managed", subject, path))
	} else if config["data"] == nil && prior["data"] != nil {
		warnings = append(warnings, fmt.Sprintf("removing the data attribute from %s deletes %s. %s", subject, path, adviceToKeepData(o.tree, prior)))
	}
	return computed, warnings, nil
}

// readContent reads the boot files, the data and the hidden values of a record, and adds them to its attributes.
func (o fileOwner) readContent(ctx context.Context, api *client.Manage, prior object, record *remote) (*remote, error) {
	path := o.dataPathOf(asString(prior["name"]))
	err := o.readBootFiles(ctx, api, prior, record)
	if err != nil {
		return nil, err
	}
	if prior["merge"] != nil {
		record.attributes["merge"] = record.document["merge"] == true
	}
	if prior["data"] != nil {
		if record.data, err = readTree(ctx, api, path); err != nil {
			return nil, err
		}
		record.attributes["data"] = plain.ShapedLike(record.data.attributes["value"], prior["data"])
	}
	if record.attributes[hiddenAttributeName], err = readHiddenIn(ctx, api, path, record.data); err != nil {
		return nil, err
	}
	return record, nil
}

// readBootFiles adds the files' checksums to the record. It adds a file's text only if the state already has it in
// `boot_files`, because any other file may be a secret.
func (o fileOwner) readBootFiles(ctx context.Context, api *client.Manage, prior object, record *remote) error {
	checksums, texts := object{}, object{}
	for _, item := range asList(record.document["files"]) {
		name := asString(item)
		file, err := api.Read(ctx, o.route+asString(prior["name"])+"/files/"+name)
		if err != nil {
			return err
		}
		if !file.Found {
			continue
		}
		checksums[name] = checksumOf(file.Body)
		if asObject(prior["boot_files"])[name] != nil && utf8.Valid(file.Body) {
			texts[name] = norm.NFC.String(string(file.Body))
		}
	}
	record.attributes[checksumsAttributeName] = checksums
	if prior["boot_files"] != nil {
		record.attributes["boot_files"] = texts
	}
	return nil
}

// write creates, changes or removes a record and its data, in one batch.
func (o fileOwner) write(ctx context.Context, api *client.Manage, c change, add recordAdder) (result writeResult, files bootFiles, err error) {
	// A profile can't be removed while a host has it, but the same apply may be updating that host right now.
	b := batch{retriesConflict: o == profiles && (c.wanted == nil || c.relocates)}
	if c.relocates {
		// A record can't be renamed, so the batch removes it and adds another.
		b.require(o.tree, "/"+c.priorKey, c.before)
		b.remove(o.route + c.priorKey)
		if _, err := o.addData(ctx, api, change{key: c.priorKey, before: c.before}, &b); err != nil {
			return writeResult{}, files, err
		}
		c.before = nil
	}
	b.require(o.tree, "/"+c.key, c.before)
	if files, err = bootFilesOf(c.config); err != nil {
		return writeResult{}, files, err
	}
	if c.wanted == nil {
		b.remove(o.route + c.key)
	} else if err := add(c, files, &b); err != nil {
		return writeResult{}, files, err
	}
	if result.warnings, err = o.addData(ctx, api, c, &b); err != nil {
		return writeResult{}, files, err
	}
	hiddenWarnings := func() []string { return nil }
	if writesData := len(b.Do) > 1; writesData {
		hiddenWarnings = watchHiddenAbove(ctx, api, o.dataPathOf(c.key))
	}
	answer, err := b.send(ctx, api)
	if err != nil {
		return writeResult{}, files, err
	}
	result.warnings = slices.Concat(result.warnings, answer.Warnings, hiddenWarnings())
	result.computed = object{checksumsAttributeName: files.checksums()}
	return result, files, nil
}

// addFiles adds the boot files to a record's document, unless the record already has exactly these files. It also omits them if the
// plan has kept the present checksums, as it does for imported files that the configuration does not name.
func addFiles(c change, files bootFiles, document object) {
	var present any = object{}
	if c.before != nil {
		present = c.before.attributes[checksumsAttributeName]
	}
	if !reflect.DeepEqual(files.checksums(), present) && !reflect.DeepEqual(c.config[checksumsAttributeName], present) {
		document["cloudInit"] = files.document()
	}
}

// addMerge sends only a change, because the member needs the scope `admin`.
func addMerge(c change, document object) {
	present := c.before != nil && c.before.document["merge"] == true
	if wanted, isSet := c.config["merge"].(bool); isSet && wanted != present {
		document["merge"] = wanted
	}
}

func (o fileOwner) preview(w plannedWrite, add recordAdder) client.Write {
	var b batch
	c := change{key: asString(w.config["name"]), config: w.config, wanted: w.wanted}
	if old := asString(w.prior["name"]); w.replaces() {
		b.remove(o.route + old)
		if w.prior["data"] != nil {
			b.remove("/v1/data" + o.dataPathOf(old))
		}
	} else if !w.isNew {
		// A preview does not read the record, so the lists of the state stand in for the stored ones.
		c.before = &remote{attributes: w.prior, document: object{"macs": w.prior["macs"], "profiles": w.prior["profiles"], "merge": w.prior["merge"]}}
	}
	// Ignore both errors. The plan has already refused invalid files, and `add` fails only for items that the state does not have.
	files, _ := bootFilesOf(w.config)
	_ = add(c, files, &b)
	if w.config["data"] != nil {
		b.add("post", "/v1/data"+o.dataPathOf(c.key), orEmpty(w.wanted["data"]))
	}
	return b.preview()
}

func (o fileOwner) checkFree(ctx context.Context, api *client.Manage, w plannedWrite) error {
	name := asString(w.config["name"])
	if name != w.prior["name"] {
		if err := checkAbsent(ctx, api, o.route+name); err != nil {
			return err
		}
	}
	if w.config["data"] == nil || (name == w.prior["name"] && w.prior["data"] != nil) {
		return nil
	}
	data, err := readTree(ctx, api, o.dataPathOf(name))
	if err == nil && data.version != 0 && !reflect.DeepEqual(data.attributes["value"], w.wanted["data"]) {
		return refusal{error: otherDataError(o.dataPathOf(name))}
	}
	return err
}

// addData adds the write or the deletion of the record's data to the batch, if the resource manages them before or after this change.
func (o fileOwner) addData(ctx context.Context, api *client.Manage, c change, b *batch) (warnings []string, err error) {
	path, wanted := o.dataPathOf(c.key), c.wanted["data"]
	var data *remote
	if c.before != nil {
		data = c.before.data
	}
	if data == nil {
		if c.config["data"] == nil {
			return nil, nil
		}
		// The resource starts to manage the path. That must be empty, or already have the configured data.
		if data, err = readTree(ctx, api, path); err != nil {
			return nil, err
		}
		if data.version != 0 {
			if !reflect.DeepEqual(data.attributes["value"], wanted) {
				return nil, o.refuseOtherData(ctx, api, c)
			}
			warnings = append(warnings, fmt.Sprintf("%s already contained the configured data; from now on, removing the %s also deletes that data", path, o.tree))
		}
	}
	b.require(inData, path, data)
	if !reflect.DeepEqual(data.attributes["value"], wanted) {
		b.add("post", "/v1/data"+path, orEmpty(wanted))
	}
	return warnings, nil
}

// refuseOtherData returns the error for a data path that already has other content. If the record to be created exists too, it
// reports that instead. Otherwise the error would advise the user to delete the data of an existing record.
func (o fileOwner) refuseOtherData(ctx context.Context, api *client.Manage, c change) error {
	if c.before == nil {
		if err := checkAbsent(ctx, api, o.route+c.key); err != nil {
			return err
		}
	}
	return otherDataError(o.dataPathOf(c.key))
}

func otherDataError(path string) error {
	return fmt.Errorf("%s already contains different data, which the plan did not show. Nothing was written. Copy that data into the data attribute, or delete it from the cluster", path)
}
