package provider

import (
	"context"
	"encoding/json"
	"net/url"
	"reflect"
	"slices"
	"strings"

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
	if prior["expose"] != nil {
		if host.attributes["expose"], err = readExposed(ctx, api, asString(prior["name"])); err != nil {
			return nil, err
		}
	}
	return hosts.readContent(ctx, api, prior, host)
}

// readExposed returns the other tenants whose data a host or a range may see, by path.
func readExposed(ctx context.Context, api *client.Manage, name string) (object, error) {
	answer, err := api.Query(ctx, "/v1/exposures", url.Values{"reader": {name}})
	if err != nil {
		return nil, err
	}
	page, err := documentOf("/v1/exposures", answer)
	if page == nil {
		return object{}, err
	}
	for _, exposure := range asList(page.document["exposures"]) {
		return asObject(asObject(exposure)["paths"]), nil
	}
	return object{}, nil
}

// normalizeExposed sorts the tenants, and drops the paths that have none, as the cluster does.
func normalizeExposed(value any, _ object) (any, error) {
	paths := object{}
	for path, tenants := range asObject(value) {
		if list := slices.Clone(asList(tenants)); len(list) > 0 {
			slices.SortFunc(list, func(a, b any) int { return strings.Compare(asString(a), asString(b)) })
			paths[path] = list
		}
	}
	return paths, nil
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
