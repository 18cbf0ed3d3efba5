package provider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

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
			"name":    keyAttribute(`Name of the network. Addresses without @NETWORK belong to the network "default"`),
			"proxies": schema.SetAttribute{Optional: true, ElementType: types.StringType, Description: "Addresses and ranges of the proxies that may send requests on behalf of the network's clients"},
			"max_lag": schema.NumberAttribute{Optional: true, Description: "Maximum replication lag, in seconds, at which a node still serves the network's clients"},
			"session": schema.StringAttribute{Optional: true, Description: `Whether the network's clients must send session tokens: "off", "reported" (reads without a token are served, but recorded) or "required"`},
			"neutron": falseByDefault("Whether OpenStack's metadata proxy may send requests on behalf of the network's hosts"),
			"reports": falseByDefault("Whether the network's hosts may report that they have booted, and post their SSH host keys and password"),
			"hold_unregistered": schema.BoolAttribute{
				Optional:    true,
				Description: "Whether an unregistered guest gets 503 while it boots, so that it waits until it is registered. If omitted, the provider does not manage this setting",
			},
			"enroll": schema.ListAttribute{
				Optional: true, ElementType: types.StringType,
				Description: "Turns on enrollment: each new VM behind a gateway is automatically registered as a host, and gets the profiles in this list. " +
					"Later profiles take precedence. An empty list turns enrollment off. If omitted, the provider does not manage this setting",
			},
			"enroll_choices": schema.ListAttribute{
				Optional: true, ElementType: types.StringType,
				Description: "Additional profiles that a new VM may select with its hypervisor tags. " +
					"Later profiles take precedence. If omitted, the provider does not manage this setting",
			},
			"enroll_fqdn": schema.BoolAttribute{
				Optional: true,
				Description: "Whether a newly enrolled VM with a name such as web1.example.com gets that name as its FQDN, " +
					"and web1 as its host name. If omitted, the provider does not manage this setting",
			},
			"tenant": schema.StringAttribute{
				Optional:    true,
				Description: "The tenant that owns the network. Newly enrolled hosts belong to this tenant. If omitted, the provider does not manage this setting",
			},
			"enroll_limit": schema.NumberAttribute{
				Optional:    true,
				Description: "Maximum number of enrolled hosts in the network. The cluster's default is 1000. If omitted, the provider does not manage this setting",
			},
		},
	},
	normalizers: map[string]normalizer{
		"name": normalizeNetworkName, "proxies": normalizeSet, "max_lag": normalizeNumber, "session": normalizeSession,
		"enroll": normalizeList, "enroll_choices": normalizeList, "enroll_limit": normalizeNumber,
	},
	read:      readNetwork,
	write:     writeNetwork,
	owns:      ownedByNetwork,
	preview:   previewNetwork,
	checkFree: checkNetworkFree,
	imported:  importedNetwork,
	plan:      planNetwork,
}

// optionalSettings are managed only if the configuration sets the attribute. A node keeps such a setting if a write omits it, so
// one that metadctl has set stays.
var optionalSettings = []struct {
	attribute, member string
	// unset is the value for a member that the API omits. reset is the configuration that restores the default.
	unset any
	reset string
}{
	{"hold_unregistered", "holdUnregistered", false, "false"},
	{"enroll", "enroll", []any{}, "[]"},
	{"enroll_choices", "enrollChoices", []any{}, "[]"},
	{"enroll_limit", "enrollLimit", nil, "1000"},
	{"enroll_fqdn", "enrollFqdn", false, "false"},
	{"tenant", "tenant", "", `""`},
}

var networkName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

func checkNetworkName(name string) error {
	if !networkName.MatchString(name) {
		return fmt.Errorf(`%q is not the name of a network; expected up to 63 lower-case letters, digits, ".", "_" and "-", starting with a letter or digit`, name)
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

// normalizeNumber converts a number to a float64, which is how a node stores it.
func normalizeNumber(value any, _ object) (any, error) {
	if number, ok := value.(json.Number); ok {
		return number.Float64()
	}
	return nil, nil
}

// importedNetwork sets the attributes of enrollment, because a read includes only the optional settings that `prior` has.
func importedNetwork(id string) object {
	return object{"name": id, "enroll": []any{}, "enroll_choices": []any{}, "enroll_limit": json.Number("0")}
}

// planNetwork finds each setting whose attribute was removed from the configuration. The plan shows it as removed, but it stays.
func planNetwork(config, prior object, a adopted) (computed object, warnings []string, err error) {
	for _, s := range optionalSettings {
		if kept := prior[s.attribute]; config[s.attribute] == nil && kept != nil && kept != "" && fmt.Sprint(kept) != s.reset {
			warnings = append(warnings, fmt.Sprintf("the network %q would keep its setting %s although the attribute was removed; to reset the setting, set %[2]s = %s", prior["name"], s.attribute, s.reset))
		}
	}
	return nil, warnings, a.refuseKept(warnings)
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
	for _, s := range optionalSettings {
		if prior[s.attribute] != nil {
			network.attributes[s.attribute] = s.unset
			if value := stored[s.member]; value != nil {
				network.attributes[s.attribute] = value
			}
		}
	}
	return network, nil
}

func networkDocument(config, wanted object) object {
	document := object{
		"proxies": wanted["proxies"], "maxLag": wanted["max_lag"], "session": wanted["session"],
		"neutron": wanted["neutron"] == true, "reports": wanted["reports"] == true,
	}
	for _, s := range optionalSettings {
		if config[s.attribute] != nil {
			document[s.member] = wanted[s.attribute]
		}
	}
	return document
}

// writeNetwork retries after a conflict if the network names profiles, because the same apply may be creating them right now.
func writeNetwork(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	namesProfiles := len(asList(c.config["enroll"]))+len(asList(c.config["enroll_choices"])) > 0
	for end := time.Now().Add(conflictWait); ; client.Sleep(ctx, conflictPause) {
		result, err := putDocument(ctx, api, c, "/v1/networks/", networkDocument(c.config, c.wanted))
		if !namesProfiles || !client.HasStatus(err, http.StatusConflict) || errors.Is(err, client.ErrUnknownOutcome) || time.Now().After(end) {
			return result, err
		}
	}
}

func previewNetwork(w plannedWrite) client.Write {
	return client.Write{Method: http.MethodPut, Path: "/v1/networks-preview/" + asString(w.config["name"]), Body: networkDocument(w.config, w.wanted)}
}

func checkNetworkFree(ctx context.Context, api *client.Manage, w plannedWrite) error {
	if w.config["name"] == w.prior["name"] {
		return nil
	}
	return checkAbsent(ctx, api, "/v1/networks/"+asString(w.config["name"]))
}
