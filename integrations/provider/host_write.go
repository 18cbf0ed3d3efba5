package provider

import (
	"context"
	"errors"
	"reflect"

	"metad/integrations/client"
)

// This file converts a change of metad_host to a write of the API.

// writeHost creates, changes or removes a host and its data at /nodes/NAME, in one batch.
func writeHost(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	result, files, err := hosts.write(ctx, api, c, addHost)
	if err == nil && c.wanted != nil {
		result.incomplete = readIDs(ctx, api, c, files, result.computed)
	}
	return result, err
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
	if c.before == nil || c.config["addresses"] != nil || len(addresses) != len(addressesOf(c.before.document["addresses"])) {
		document["addresses"] = addresses
	}
	for _, list := range optionalLists {
		if err := list.addTo(document, c); err != nil {
			return err
		}
	}
	b.retriesConflict = document["profiles"] != nil
	b.add(operation, hosts.route+c.key, document)
	if paths := c.config["expose"]; paths != nil {
		b.add("put", "/v1/exposures/"+c.key, object{"paths": paths})
	}
	return nil
}

// hostDocument returns the host for the API. It omits an unchanged session mode, identity or set of boot files, because
// the credential may not have the scope to write them.
func hostDocument(c change, files bootFiles) object {
	before := object{}
	if c.before != nil {
		before = c.before.attributes
	}
	document := grantDocument(c.wanted)
	document["networks"], document["tenant"] = c.wanted["networks"], c.wanted["tenant"]
	addTakeData(c, document)
	if c.wanted["session"] != before["session"] {
		document["session"] = c.wanted["session"]
	}
	if identity, _ := normalizeIdentity(before["identity"], nil); !reflect.DeepEqual(identity, c.wanted["identity"]) {
		document["identity"] = c.wanted["identity"]
	}
	addFiles(c, files, document)
	addMerge(c, document)
	// With files, always send the id, so that the node refuses a meta-data file with a different id. Without files, omit an unchanged
	// id: it would override the id that the host may get from a `cloud-init` branch in its mapping.
	if id := c.wanted["instance_id"]; id != nil && (id != before["instance_id"] || document["cloudInit"] != nil) {
		document["instanceId"] = id
	}
	return document
}

// addTakeData lets an existing host or profile pass to another tenant, because the plan has shown that change. A new resource
// never takes the data that another tenant has left under its name.
func addTakeData(c change, document object) {
	if c.before == nil {
		return
	}
	if tenant := asString(c.before.attributes["tenant"]); tenant != "" && tenant != c.wanted["tenant"] {
		document["takeData"] = true
	}
}

// readIDs adds the ids that the node chooses to `computed`. It reads the host again only if the write may have changed them.
func readIDs(ctx context.Context, api *client.Manage, c change, files bootFiles, computed object) error {
	if c.before != nil && !files.mayChangeInstanceID(asString(c.before.attributes["instance_id"]), asObject(c.before.attributes[checksumsAttributeName])) {
		computed["instance_id"] = c.before.attributes["instance_id"]
		return nil
	}
	host, err := readDocument(ctx, api, hosts.route+c.key)
	if err == nil && host == nil {
		err = errors.New("another client removed the host immediately after it was written")
	}
	if err == nil {
		computed["id"], computed["instance_id"] = host.document["id"], host.document["instanceId"]
	}
	return err
}
