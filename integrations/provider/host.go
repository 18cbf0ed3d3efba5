package provider

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/provider/plain"
)

// This file defines the resource metad_host, a machine that reads metadata. The other host_*.go files read and write it.

// If an import id ends with this, the resource does not manage the host's data at /nodes/NAME.
const withoutData = "/without-data"

var hostName = regexp.MustCompile(`^[\w.-]{1,253}$`)

var hostKind = kind{
	name:   "host",
	key:    "name",
	schema: hostSchema,
	normalizers: map[string]normalizer{
		"name": normalizeName, "addresses": normalizeAddresses, "macs": normalizeMACs, "networks": normalizeNetworks, "tenant": normalizeTenant, "mapping": normalizeHostMapping,
		"rules": normalizeRules, "data": normalizeData, "session": normalizeSession, "identity": normalizeIdentity, "boot_files": normalizeTextFiles,
	},
	read:      readHost,
	write:     writeHost,
	imported:  importedHost,
	owns:      ownedByHost,
	preview:   previewHost,
	checkFree: checkHostFree,
	checkNew:  checkHostName,
	plan:      planHost,
	checkPlan: checkNoIgnoredFile,
}

var hostSchema = schema.Schema{
	Description: "A machine that reads metadata, with its addresses, its view of the data and its boot files",
	Attributes: map[string]schema.Attribute{
		"name": keyAttribute("Name of the host"),
		"addresses": schema.SetAttribute{
			Optional: true, ElementType: types.StringType,
			Description: "The fixed IP addresses, each as ADDRESS or ADDRESS@NETWORK. Set at least one of addresses, macs and networks",
		},
		"macs": schema.SetAttribute{
			Optional: true, ElementType: types.StringType,
			Description: "The MAC addresses by which a gateway knows the host, each as MAC or MAC@NETWORK. Without this attribute, they are left to others",
		},
		"networks": schema.SetAttribute{Optional: true, ElementType: types.StringType, Description: "The networks in which a DHCP server may give the host an address"},
		"tenant":   schema.StringAttribute{Optional: true, Description: "The tenant, or the OpenStack project"},
		"mapping":  mappingAttribute,
		"rules":    rulesAttribute,
		"data":     schema.DynamicAttribute{Optional: true, Description: "The content of /nodes/NAME. Without this attribute, that path is left to others"},
		"session":  schema.StringAttribute{Optional: true, Description: `Session mode: "off", "reported" or "required". Default: that of the network`},
		"identity": schema.SingleNestedAttribute{
			Optional: true, Description: "Lets the host ask for identity tokens",
			Attributes: map[string]schema.Attribute{
				"audiences": schema.SetAttribute{Required: true, ElementType: types.StringType, Description: "The host may ask for a token for each of these"},
				"claims":    schema.MapAttribute{Optional: true, ElementType: types.StringType, Description: "Further claims of its tokens"},
			},
		},
		"boot_files":           schema.MapAttribute{Optional: true, ElementType: types.StringType, Description: "Boot files as text, by name: user-data, vendor-data, meta-data, network-config or network_data.json"},
		"boot_files_base64":    schema.MapAttribute{Optional: true, ElementType: types.StringType, Description: "Boot files by name, in base64"},
		"boot_files_wo":        schema.MapAttribute{Optional: true, WriteOnly: true, ElementType: types.StringType, Description: "Like boot_files, but in neither the state nor the plan"},
		"boot_files_base64_wo": schema.MapAttribute{Optional: true, WriteOnly: true, ElementType: types.StringType, Description: "Like boot_files_base64, but in neither the state nor the plan"},
		"boot_files_sha256":    schema.MapAttribute{Computed: true, ElementType: types.StringType, Description: "The SHA-256 checksum of each boot file, by name"},
		"instance_id":          schema.StringAttribute{Optional: true, Computed: true, Description: "cloud-init's instance-id. Default: that in meta-data, or a random one"},
		"id":                   schema.StringAttribute{Computed: true, Description: "The id of the host. A host that is removed and added again gets another"},
		hiddenAttributeName:    hiddenAttribute,
		"differs": schema.MapAttribute{
			Computed: true, ElementType: types.StringType,
			Description: "Addresses that were given another mapping or other rules than the host's. An apply makes them equal again",
		},
	},
}

func dataPathOf(host string) string {
	return "/nodes/" + host
}

// checkHostName applies only to new hosts. An existing host may have any name, if it was made by a mapping with the key
// `node`.
func checkHostName(name string) error {
	if _, err := netip.ParseAddr(name); err == nil || !hostName.MatchString(name) || strings.Trim(name, ".-") == "" {
		return fmt.Errorf(`%q is not a host name; expected up to 253 letters, digits, ".", "_" and "-" that are not an address`, name)
	}
	return nil
}

// ownedByHost returns the places that a host owns. Unknown data does not count yet, because it may turn out to be null.
func ownedByHost(host object) []place {
	name, isKnown := host["name"].(string)
	if !isKnown {
		return nil
	}
	places := []place{{inHosts, name}}
	if data := host["data"]; data != nil && data != (plain.Unknown{}) {
		places = append(places, place{inData, dataPathOf(name)})
	}
	for _, address := range slices.Concat(addressesOf(host["addresses"]), macsOf(host["macs"])) {
		places = append(places, place{inAddresses, address})
	}
	return places
}

func adviceToKeepData(prior object) string {
	return fmt.Sprintf("To leave the data of the host to others, run `tofu state rm` for it, and import it as %q", asString(prior["name"])+withoutData)
}

func normalizeTenant(value any, _ object) (any, error) {
	return asString(value), nil
}

func normalizeHostMapping(value any, host object) (any, error) {
	if value == nil {
		return object{"node": dataPathOf(asString(host["name"]))}, nil
	}
	return normalizeMapping(value, host)
}

func normalizeIdentity(value any, _ object) (any, error) {
	if value == nil {
		return nil, nil
	}
	identity, claims := asObject(value), object{}
	maps.Copy(claims, asObject(identity["claims"]))
	audiences, err := normalizeSet(identity["audiences"], nil)
	return object{"audiences": audiences, "claims": claims}, err
}

func importedHost(id string) object {
	name, omitsData := strings.CutSuffix(id, withoutData)
	host := object{"name": name, "addresses": []any{}, "macs": []any{}}
	if !omitsData {
		host["data"] = []any{}
	}
	return host
}

func planHost(config, prior object, a adopted) (computed object, warnings []string, err error) {
	if config["addresses"] == nil && config["macs"] == nil && config["networks"] == nil {
		return nil, nil, errors.New("set addresses, or the networks in which a DHCP server gives the host its address, or macs")
	}
	files, err := bootFilesOf(config)
	if err != nil {
		return nil, nil, err
	}
	computed = object{"differs": object{}, checksumsAttributeName: files.plannedChecksums(asObject(prior[checksumsAttributeName]))}
	computed[hiddenAttributeName] = plannedHidden("data", config, prior)
	if prior == nil {
		return computed, nil, nil
	}
	computed["id"] = prior["id"]
	if config["instance_id"] == nil {
		computed["instance_id"] = prior["instance_id"]
		if files.mayChangeInstanceID(asString(prior["instance_id"]), asObject(prior[checksumsAttributeName])) {
			computed["instance_id"] = plain.Unknown{}
		}
	}
	if a.keepsFiles(config) && len(asObject(prior[checksumsAttributeName])) > 0 {
		computed[checksumsAttributeName] = prior[checksumsAttributeName]
		warnings = append(warnings, fmt.Sprintf("the host %q keeps its imported boot files; to remove them, set boot_files = {}", prior["name"]))
	}
	if path := dataPathOf(asString(prior["name"])); config["data"] == nil && a.Data {
		warnings = append(warnings, fmt.Sprintf("the host %q leaves its imported data to others, so %s stays", prior["name"], path))
	} else if config["data"] == nil && prior["data"] != nil {
		warnings = append(warnings, fmt.Sprintf("removing data from the host %q deletes %s. %s", prior["name"], path, adviceToKeepData(prior)))
	}
	if plain.IsKnown(config["addresses"]) && plain.IsKnown(config["networks"]) {
		warnings = append(warnings, addressWarnings(config, prior, a)...)
	}
	return computed, append(warnings, macWarnings(config, prior)...), nil
}
