package provider

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/booldefault"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/client"
)

// This file defines the resource metad_network: the settings of one network, such as its proxies and its session mode.

var networkKind = kind{
	name: "network",
	key:  "name",
	schema: schema.Schema{
		Description: "The settings of a network",
		Attributes: map[string]schema.Attribute{
			"name":    keyAttribute(`Name of the network; "default" for addresses without one`),
			"proxies": schema.SetAttribute{Optional: true, ElementType: types.StringType, Description: "Addresses and ranges of the proxies that may ask for its clients"},
			"max_lag": schema.NumberAttribute{Optional: true, Description: "Seconds that a node may be behind and still serve the network"},
			"session": schema.StringAttribute{Optional: true, Description: `Session mode of its clients: "off", "reported" or "required"`},
			"neutron": falseByDefault("Whether OpenStack's metadata proxy may ask for its hosts"),
			"reports": falseByDefault("Whether its hosts may report their boot, SSH host keys and password"),
			"hold_unregistered": schema.BoolAttribute{
				Optional:    true,
				Description: "Whether a guest without a host gets 503 at its boot, and so waits. Without this attribute, the setting is left to others",
			},
		},
	},
	normalizers: map[string]normalizer{"name": normalizeNetworkName, "proxies": normalizeSet, "max_lag": normalizeSeconds, "session": normalizeSession},
	read:        readNetwork,
	write:       writeNetwork,
	owns:        ownedByNetwork,
	preview:     previewNetwork,
	checkFree:   checkNetworkFree,
}

var networkName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

func checkNetworkName(name string) error {
	if !networkName.MatchString(name) {
		return fmt.Errorf(`%q is not the name of a network; expected up to 63 lower-case letters, digits, ".", "_" and "-"`, name)
	}
	return nil
}

func normalizeNetworkName(value any, _ object) (any, error) {
	return value, checkNetworkName(asString(value))
}

func ownedByNetwork(network object) []place {
	if name, isKnown := network["name"].(string); isKnown {
		return []place{{inNetworks, name}}
	}
	return nil
}

func falseByDefault(description string) schema.Attribute {
	return schema.BoolAttribute{Optional: true, Computed: true, Default: booldefault.StaticBool(false), Description: description}
}

// normalizeSeconds converts seconds to a float64, which is how a node stores them.
func normalizeSeconds(value any, _ object) (any, error) {
	if number, ok := value.(json.Number); ok {
		return number.Float64()
	}
	return nil, nil
}

func readNetwork(ctx context.Context, api *client.Manage, prior object) (*remote, error) {
	network, err := readDocument(ctx, api, "/v1/networks/"+asString(prior["name"]))
	if network == nil {
		return nil, err
	}
	stored := network.document
	network.attributes = object{
		"proxies": distinct(stored["proxies"]), "max_lag": stored["maxLag"], "session": stored["session"],
		"neutron": stored["neutron"] == true, "reports": stored["reports"] == true,
	}
	if prior["hold_unregistered"] != nil {
		network.attributes["hold_unregistered"] = stored["holdUnregistered"] == true
	}
	return network, nil
}

func networkDocument(wanted object) object {
	document := object{
		"proxies": wanted["proxies"], "maxLag": wanted["max_lag"], "session": wanted["session"],
		"neutron": wanted["neutron"] == true, "reports": wanted["reports"] == true,
	}
	// A node keeps this setting if a write omits it. `metadctl gateway add` may have set it.
	if holds, isSet := wanted["hold_unregistered"].(bool); isSet {
		document["holdUnregistered"] = holds
	}
	return document
}

func writeNetwork(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	return putDocument(ctx, api, c, "/v1/networks/", networkDocument(c.wanted))
}

func previewNetwork(w plannedWrite) client.Write {
	return client.Write{Method: http.MethodPut, Path: "/v1/networks-preview/" + asString(w.config["name"]), Body: networkDocument(w.wanted)}
}

func checkNetworkFree(ctx context.Context, api *client.Manage, w plannedWrite) error {
	if w.config["name"] == w.prior["name"] {
		return nil
	}
	return checkAbsent(ctx, api, "/v1/networks/"+asString(w.config["name"]))
}
