package provider

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"time"

	"metad/integrations/client"
)

// An apply can move an address from one host to another, and OpenTofu changes both at the same time.
const (
	addressWait  = 5 * time.Second
	addressPause = 250 * time.Millisecond
)

// batch changes a host together with its data. Unlike the host's own route, it can require that the data are absent.
type batch struct {
	If []object `json:"if"`
	Do []object `json:"do"`
}

// require adds the condition that a path is still as it was read.
func (b *batch) require(tree, path string, read *found) {
	if read == nil || read.version == 0 {
		b.If = append(b.If, object{"tree": tree, "path": path, "absent": true})
	} else {
		b.If = append(b.If, object{"tree": tree, "path": path, "version": read.version})
	}
}

func writeHost(ctx context.Context, api *client.Manage, c change) (result written, err error) {
	var b batch
	b.require("host", "/"+c.key, c.before)
	files, err := bootFilesOf(c.config)
	if err != nil {
		return written{}, err
	}
	target := "/v1/hosts/" + url.PathEscape(c.key)
	switch {
	case c.wanted == nil:
		b.Do = append(b.Do, object{"delete": target})
	case c.before == nil:
		b.Do = append(b.Do, object{"put": target, "value": hostDocument(c, files)})
	default:
		if err := expectNoHiddenAddress(c); err != nil {
			return written{}, err
		}
		b.Do = append(b.Do, object{"patch": target, "value": hostDocument(c, files)})
	}
	if result.warnings, err = addData(ctx, api, c, &b); err != nil {
		return written{}, err
	}
	hiddenChanges := func() []string { return nil }
	if writesData := len(b.Do) > 1; writesData {
		hiddenChanges = watchHiddenAbove(ctx, api, dataPathOf(c.key))
	}
	answer, err := sendBatch(ctx, api, b)
	if err != nil {
		return written{}, err
	}
	result.warnings = slices.Concat(result.warnings, answer.Warnings, hiddenChanges())
	if c.wanted != nil {
		result.computed, result.incomplete = readIDs(ctx, api, c, files)
	}
	return result, nil
}

// hostDocument has the members that need a further scope only if they change.
func hostDocument(c change, files bootFiles) object {
	before := object{"boot_files_sha256": object{}}
	if c.before != nil {
		before = c.before.attributes
	}
	document := grantDocument(c.wanted)
	document["networks"], document["tenant"] = c.wanted["networks"], c.wanted["tenant"]
	if c.before == nil || c.config["addresses"] != nil {
		document["addresses"] = c.wanted["addresses"]
	}
	if c.wanted["session"] != before["session"] {
		document["session"] = c.wanted["session"]
	}
	if identity, _ := identityForm(before["identity"], nil); !reflect.DeepEqual(identity, c.wanted["identity"]) {
		document["identity"] = c.wanted["identity"]
	}
	if !reflect.DeepEqual(files.checksums(), before["boot_files_sha256"]) {
		document["cloudInit"] = files.document()
	}
	// With files, a node refuses meta-data that name another id. Without, an equal id would end that from a mapped `cloud-init` branch.
	if id := c.wanted["instance_id"]; id != nil && (id != before["instance_id"] || document["cloudInit"] != nil) {
		document["instanceId"] = id
	}
	return document
}

// expectNoHiddenAddress is for a resource that begins to manage the addresses. Its plan has not shown the present ones.
func expectNoHiddenAddress(c change) error {
	if c.config["addresses"] == nil || c.before.attributes["addresses"] != nil {
		return nil
	}
	present, err := addressesForm(c.before.addresses, nil)
	if err != nil {
		return err
	}
	for _, address := range present.([]string) {
		if !slices.Contains(c.wanted["addresses"].([]string), address) {
			return fmt.Errorf("it has the address %s, which the plan has not shown. Nothing was written. List it in addresses, or release it", address)
		}
	}
	return nil
}

// addData adds the change of /nodes/NAME, if the resource owns that path before or after the write.
func addData(ctx context.Context, api *client.Manage, c change, b *batch) (warnings []string, err error) {
	path, wanted := dataPathOf(c.key), c.wanted["data"]
	var data *found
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
	b.require("data", path, data)
	if !reflect.DeepEqual(data.attributes["value"], wanted) {
		b.Do = append(b.Do, object{"post": "/v1/data" + dataPathOf(url.PathEscape(c.key)), "value": orEmpty(wanted)})
	}
	return warnings, nil
}

// refuseOtherData does not advise to delete the data of a host that exists.
func refuseOtherData(ctx context.Context, api *client.Manage, c change) error {
	if c.before == nil {
		host, err := api.Read(ctx, "/v1/hosts/"+c.key)
		if err != nil {
			return err
		}
		if host.Found {
			return errExists
		}
	}
	return fmt.Errorf("%s has other data, which the plan has not shown. Nothing was written. Copy them into data, or delete them", dataPathOf(c.key))
}

func sendBatch(ctx context.Context, api *client.Manage, b batch) (client.Answer, error) {
	for end := time.Now().Add(addressWait); ; client.Sleep(ctx, addressPause) {
		answer, err := api.Write(ctx, client.Write{Method: http.MethodPost, Path: "/v1/batch", Body: b})
		refusal, isRefused := errors.AsType[*client.Refusal](err)
		switch {
		case !isRefused || errors.Is(err, client.ErrUnknownOutcome):
			return answer, err
		case refusal.Details.Remedy != "takeOver":
			refusal.Message = refusal.WithoutPosition()
			return answer, err
		case time.Now().After(end):
			return answer, fmt.Errorf("%s. Nothing was written. Release the address there first", causeOf(err))
		}
	}
}

// readIDs returns the computed attributes, also if it fails.
func readIDs(ctx context.Context, api *client.Manage, c change, files bootFiles) (object, error) {
	computed := object{"boot_files_sha256": files.checksums()}
	if c.before != nil && !files.mayReplace(textOf(c.before.attributes["instance_id"]), membersOf(c.before.attributes["boot_files_sha256"])) {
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
