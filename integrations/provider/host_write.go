package provider

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"metad/integrations/client"
)

// writeHost creates, changes or removes a host and its data at /nodes/NAME, in one batch.
func writeHost(ctx context.Context, api *client.Manage, c change) (result writeResult, err error) {
	var b batch
	if c.relocates {
		// A host can't be renamed, so the batch removes it and adds another.
		b.require(inHosts, "/"+c.priorKey, c.before)
		b.remove("/v1/hosts/" + c.priorKey)
		if _, err := addData(ctx, api, change{key: c.priorKey, before: c.before}, &b); err != nil {
			return writeResult{}, err
		}
		c.before = nil
	}
	b.require(inHosts, "/"+c.key, c.before)
	files, err := bootFilesOf(c.config)
	if err != nil {
		return writeResult{}, err
	}
	if c.wanted == nil {
		b.remove("/v1/hosts/" + c.key)
	} else if err := addHost(c, files, &b); err != nil {
		return writeResult{}, err
	}
	if result.warnings, err = addData(ctx, api, c, &b); err != nil {
		return writeResult{}, err
	}
	hiddenChanges := func() []string { return nil }
	if writesData := len(b.Do) > 1; writesData {
		hiddenChanges = watchHiddenAbove(ctx, api, dataPathOf(c.key))
	}
	answer, err := b.send(ctx, api)
	if err != nil {
		return writeResult{}, err
	}
	result.warnings = slices.Concat(result.warnings, answer.Warnings, hiddenChanges())
	if c.wanted != nil {
		result.computed, result.incomplete = readIDs(ctx, api, c, files)
	}
	return result, nil
}

// addHost adds the operation that creates or changes the host to the batch.
func addHost(c change, files bootFiles, b *batch) error {
	addresses, err := addressesAfter(c)
	if err != nil {
		return err
	}
	document, operation := hostDocument(c, files), "patch"
	if c.before == nil {
		operation = "put"
	}
	// If the resource does not manage the addresses, send them only to release some, as when the host leaves a network.
	if c.before == nil || c.config["addresses"] != nil || len(addresses) != len(c.before.addresses) {
		document["addresses"] = addresses
	}
	if err := addMACs(c, document); err != nil {
		return err
	}
	b.add(operation, "/v1/hosts/"+c.key, document)
	return nil
}

func previewHost(t plannedWrite) client.Write {
	var b batch
	c := change{key: asString(t.config["name"]), config: t.config, wanted: t.wanted}
	if old := asString(t.prior["name"]); t.replaces() {
		b.remove("/v1/hosts/" + old)
		if t.prior["data"] != nil {
			b.remove("/v1/data" + dataPathOf(old))
		}
	} else if !t.isNew {
		c.before = &remote{attributes: t.prior, macs: macsOf(t.prior["macs"])}
	}
	// Neither call can fail here: the plan has already refused invalid files, and the preview knows of no leases.
	files, _ := bootFilesOf(t.config)
	_ = addHost(c, files, &b)
	if t.config["data"] != nil {
		b.add("post", "/v1/data"+dataPathOf(c.key), orEmpty(t.wanted["data"]))
	}
	return b.preview()
}

func checkHostFree(ctx context.Context, api *client.Manage, t plannedWrite) error {
	name := asString(t.config["name"])
	if name != t.prior["name"] {
		if err := checkAbsent(ctx, api, "/v1/hosts/"+name); err != nil {
			return err
		}
	}
	if t.config["data"] == nil || (name == t.prior["name"] && t.prior["data"] != nil) {
		return nil
	}
	data, err := readTree(ctx, api, dataPathOf(name))
	if err == nil && data.version != 0 && !reflect.DeepEqual(data.attributes["value"], t.wanted["data"]) {
		return refusal{error: otherDataError(name)}
	}
	return err
}

// hostDocument returns the host for the API. It omits an unchanged session mode, identity or set of boot files, because
// the credential may lack the scope to write them.
func hostDocument(c change, files bootFiles) object {
	before := object{checksumsAttributeName: object{}}
	if c.before != nil {
		before = c.before.attributes
	}
	document := grantDocument(c.wanted)
	document["networks"], document["tenant"] = c.wanted["networks"], c.wanted["tenant"]
	if c.wanted["session"] != before["session"] {
		document["session"] = c.wanted["session"]
	}
	if identity, _ := normalizeIdentity(before["identity"], nil); !reflect.DeepEqual(identity, c.wanted["identity"]) {
		document["identity"] = c.wanted["identity"]
	}
	// Write the files only if they differ. If the planned checksums equal the present ones, the plan keeps the files, such as
	// imported ones.
	if present := before[checksumsAttributeName]; !reflect.DeepEqual(files.checksums(), present) && !reflect.DeepEqual(c.config[checksumsAttributeName], present) {
		document["cloudInit"] = files.document()
	}
	// With files, always send the id, so that the node refuses a meta-data that names another. Without files, omit an
	// unchanged id: sending it would override the id that the host gets from a mapped `cloud-init` branch.
	if id := c.wanted["instance_id"]; id != nil && (id != before["instance_id"] || document["cloudInit"] != nil) {
		document["instanceId"] = id
	}
	return document
}

// addData adds the change of /nodes/NAME, if the resource owns that path before or after the write.
func addData(ctx context.Context, api *client.Manage, c change, b *batch) (warnings []string, err error) {
	path, wanted := dataPathOf(c.key), c.wanted["data"]
	var data *remote
	if c.before != nil {
		data = c.before.data
	}
	if data == nil {
		if c.config["data"] == nil {
			return nil, nil
		}
		if data, err = readTree(ctx, api, path); err != nil {
			return nil, err
		}
		if data.version != 0 {
			if !reflect.DeepEqual(data.attributes["value"], wanted) {
				return nil, refuseOtherData(ctx, api, c)
			}
			warnings = append(warnings, fmt.Sprintf("%s already had these data; from now on they are removed with the host", path))
		}
	}
	b.require(inData, path, data)
	if !reflect.DeepEqual(data.attributes["value"], wanted) {
		b.add("post", "/v1/data"+path, orEmpty(wanted))
	}
	return warnings, nil
}

// refuseOtherData explains why the data at /nodes/NAME is in the way. If a host to be created already exists, it reports that
// instead, so that nobody is advised to delete that host's data.
func refuseOtherData(ctx context.Context, api *client.Manage, c change) error {
	if c.before == nil {
		if err := checkAbsent(ctx, api, "/v1/hosts/"+c.key); err != nil {
			return err
		}
	}
	return otherDataError(c.key)
}

func otherDataError(host string) error {
	return fmt.Errorf("%s has other data, which the plan has not shown. Nothing was written. Copy them into data, or delete them", dataPathOf(host))
}

// readIDs returns the computed attributes after a write. On an error, it still returns those that it knows.
func readIDs(ctx context.Context, api *client.Manage, c change, files bootFiles) (object, error) {
	computed := object{checksumsAttributeName: files.checksums()}
	if c.before != nil && !files.mayChangeInstanceID(asString(c.before.attributes["instance_id"]), asObject(c.before.attributes[checksumsAttributeName])) {
		computed["instance_id"] = c.before.attributes["instance_id"]
		return computed, nil
	}
	host, err := readDocument(ctx, api, "/v1/hosts/"+c.key)
	if err == nil && host == nil {
		err = errors.New("it was removed at once")
	}
	if err == nil {
		computed["id"], computed["instance_id"] = host.attributes["id"], host.attributes["instanceId"]
	}
	return computed, err
}
