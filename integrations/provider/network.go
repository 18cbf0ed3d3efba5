package provider

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/booldefault"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/client"
)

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
			"neutron": switchAttribute("Whether OpenStack's metadata proxy may ask for its hosts"),
			"reports": switchAttribute("Whether its hosts may report their boot, SSH host keys and password"),
		},
	},
	forms: map[string]form{"name": nameForm, "proxies": setForm, "max_lag": secondsForm, "session": sessionForm},
	read:  readNetwork,
	write: writeNetwork,
}

func switchAttribute(description string) schema.Attribute {
	return schema.BoolAttribute{Optional: true, Computed: true, Default: booldefault.StaticBool(false), Description: description}
}

// A node keeps a double.
func secondsForm(value any, _ object) (any, error) {
	if number, ok := value.(json.Number); ok {
		return number.Float64()
	}
	return nil, nil
}

func readNetwork(ctx context.Context, api *client.Manage, prior object) (*found, error) {
	network, err := readDocument(ctx, api, "/v1/networks/"+textOf(prior["name"]))
	if network == nil {
		return nil, err
	}
	stored := network.attributes
	network.attributes = object{
		"proxies": distinct(stored["proxies"]), "max_lag": stored["maxLag"], "session": stored["session"],
		"neutron": stored["neutron"] == true, "reports": stored["reports"] == true,
	}
	return network, nil
}

func writeNetwork(ctx context.Context, api *client.Manage, c change) (written, error) {
	body := object{
		"proxies": c.wanted["proxies"], "maxLag": c.wanted["max_lag"], "session": c.wanted["session"],
		"neutron": c.wanted["neutron"] == true, "reports": c.wanted["reports"] == true,
	}
	return writeDocument(ctx, api, c, client.Write{Method: http.MethodPut, Path: "/v1/networks/" + c.key, Body: body})
}
