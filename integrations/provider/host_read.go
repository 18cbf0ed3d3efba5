package provider

import (
	"context"
	"encoding/json"
	"reflect"

	"metad/integrations/client"
)

// This file reads a host from the cluster, and converts it to the attributes of metad_host.

// readHost returns nil if the host is gone. It reads the host before its boot files, so a write that is conditional on the host's
// version also fails if a file has changed since.
func readHost(ctx context.Context, api *client.Manage, prior object) (*remote, error) {
	host, err := readDocument(ctx, api, hosts.route+asString(prior["name"]))
	// If the id differs, somebody has removed our host and added another with the same name.
	if host == nil || (prior["id"] != nil && prior["id"] != host.document["id"]) {
		return nil, err
	}
	stored := host.document
	host.attributes = grantOf(stored)
	for attribute, member := range map[string]string{"id": "id", "instance_id": "instanceId", "tenant": "tenant", "session": "session"} {
		host.attributes[attribute] = stored[member]
	}
	host.attributes["identity"] = identityOf(stored)
	host.attributes["differs"] = differingGrants(stored)
	readAddresses(prior, stored, host.attributes)
	for _, list := range optionalLists {
		if prior[list.name] != nil {
			host.attributes[list.name] = distinct(stored[list.name])
		}
	}
	return hosts.readContent(ctx, api, prior, host)
}

func identityOf(stored object) any {
	identity := asObject(stored["identity"])
	if identity == nil {
		return nil
	}
	if len(asObject(identity["claims"])) == 0 {
		delete(identity, "claims")
	}
	return identity
}

// differingGrants returns the attribute `differs`: each address whose grant is not the host's own, with that grant as JSON. The key
// `@NETWORK` stands for the next address that the host gets in that network.
func differingGrants(stored object) object {
	differs, own := object{}, grantOf(stored)
	for member, prefix := range map[string]string{"differs": "", "macsDiffer": "", "next": "@"} {
		for name, document := range asObject(stored[member]) {
			if grant := grantOf(asObject(document)); !reflect.DeepEqual(grant, own) {
				text, _ := json.Marshal(grant)
				differs[prefix+name] = string(text)
			}
		}
	}
	return differs
}
