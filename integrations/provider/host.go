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

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// This file defines the resource metad_host, a machine that reads metadata. The other host_*.go files read and write it.

var hostName = regexp.MustCompile(`^[\w.-]{1,253}$`)

var hostKind = kind{
	name:   "host",
	key:    "name",
	schema: hostSchema,
	normalizers: map[string]normalizer{
		"name": normalizeName, "addresses": normalizeAddresses, "macs": normalizeMACs, "networks": normalizeNetworks, "tenant": normalizeTenant, "mapping": normalizeHostMapping,
		"rules": normalizeRules, "data": normalizeData, "session": normalizeSession, "identity": normalizeIdentity, "boot_files": normalizeTextFiles,
		"profiles": normalizeList, "expose": normalizeExposed,
	},
	read:      readHost,
	write:     writeHost,
	imported:  importedHost,
	owns:      ownedByHost,
	preview:   func(w plannedWrite) client.Write { return hosts.preview(w, addHost) },
	checkFree: hosts.checkFree,
	checkNew:  checkHostName,
	plan:      planHost,
	checkPlan: checkNoIgnoredFile,
}

var hostSchema = schema.Schema{
	Description: "A machine that reads metadata, with its addresses, its view of the data and its boot files",
	Attributes: hosts.withSharedAttributes(map[string]schema.Attribute{
		"addresses": schema.SetAttribute{
			Optional: true, ElementType: types.StringType,
			Description: "The fixed IP addresses, each as ADDRESS or ADDRESS@NETWORK. Set at least one of addresses, macs and networks",
		},
		"macs": schema.SetAttribute{
			Optional: true, ElementType: types.StringType,
			Description: "The MAC addresses by which a gateway identifies the host, each as MAC or MAC@NETWORK. If omitted, the provider does not manage them",
		},
		"profiles": schema.ListAttribute{
			Optional: true, ElementType: types.StringType,
			Description: "The profiles whose boot files and data the host inherits. Later profiles take precedence. If omitted, the provider does not manage the list",
		},
		"networks": schema.SetAttribute{Optional: true, ElementType: types.StringType, Description: "The networks in which a DHCP server may give the host an address"},
		"tenant":   schema.StringAttribute{Optional: true, Description: "The tenant or OpenStack project that owns the host"},
		"expose": schema.MapAttribute{
			Optional: true, ElementType: types.SetType{ElemType: types.StringType},
			Description: `For each path in the host's rules, mapping or profiles, the other tenants whose data the host may see there. "*" stands for every tenant. If omitted, the provider does not manage them`,
		},
		"mapping": mappingAttribute,
		"rules":   rulesAttribute,
		"session": schema.StringAttribute{Optional: true, Description: `Whether the host must send session tokens: "off", "reported" (reads without a token are served, but recorded) or "required". Default: the network's setting`},
		"identity": schema.SingleNestedAttribute{
			Optional: true, Description: "Allows the host to request identity tokens (JWTs that identify it to other services)",
			Attributes: map[string]schema.Attribute{
				"audiences": schema.SetAttribute{Required: true, ElementType: types.StringType, Description: "The audiences for which the host may request an identity token"},
				"claims":    schema.MapAttribute{Optional: true, ElementType: types.StringType, Description: "Additional JWT claims in the host's identity tokens"},
			},
		},
		"instance_id": schema.StringAttribute{Optional: true, Computed: true, Description: "cloud-init's instance-id. Default: the instance-id in the meta-data boot file, or a random id"},
		"id":          schema.StringAttribute{Computed: true, Description: "The id of the host. A host that is removed and added again gets a new id"},
		"differs": schema.MapAttribute{
			Computed: true, ElementType: types.StringType,
			Description: "The host's addresses whose mapping or rules differ from the host's own. An apply resets them to the host's mapping and rules",
		},
	}),
}

// checkHostName applies only to new hosts. An existing host may have any name, because a mapping with the key `node` also creates
// a host.
func checkHostName(name string) error {
	if _, err := netip.ParseAddr(name); err == nil || !hostName.MatchString(name) || strings.Trim(name, ".-") == "" {
		return fmt.Errorf(`%q is not a host name; expected up to 253 letters, digits, ".", "_" and "-". An IP address is not allowed as a name`, name)
	}
	return nil
}

func ownedByHost(host object) []place {
	places := hosts.owns(host)
	if places == nil {
		return nil
	}
	for _, address := range slices.Concat(addressesOf(host["addresses"]), macsOf(host["macs"])) {
		places = append(places, place{inAddresses, address})
	}
	return places
}

func normalizeTenant(value any, _ object) (any, error) {
	return asString(value), nil
}

func normalizeHostMapping(value any, host object) (any, error) {
	if value == nil {
		return object{"node": hosts.dataPathOf(asString(host["name"]))}, nil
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

// importedHost sets the optional lists, because a read includes only the lists that `prior` has.
func importedHost(id string) object {
	host := hosts.imported(id)
	host["addresses"], host["macs"], host["profiles"] = []any{}, []any{}, []any{}
	return host
}

func planHost(config, prior object, a adopted) (computed object, warnings []string, err error) {
	if config["addresses"] == nil && config["macs"] == nil && config["networks"] == nil {
		return nil, nil, errors.New("set at least one of addresses, macs and networks (the networks in which the host gets its address by DHCP)")
	}
	if computed, warnings, err = hosts.plan(config, prior, a); err != nil {
		return nil, nil, err
	}
	computed["differs"] = object{}
	if prior == nil {
		return computed, nil, nil
	}
	computed["id"] = prior["id"]
	if config["instance_id"] == nil {
		computed["instance_id"] = prior["instance_id"]
		// hosts.plan has already refused invalid files.
		if files, _ := bootFilesOf(config); files.mayChangeInstanceID(asString(prior["instance_id"]), asObject(prior[checksumsAttributeName])) {
			computed["instance_id"] = plain.Unknown{}
		}
	}
	if plain.IsKnown(config["addresses"]) && plain.IsKnown(config["networks"]) {
		warnings = append(warnings, addressWarnings(config, prior, a)...)
	}
	kept := keptLists(config, prior)
	return computed, slices.Concat(warnings, kept), a.refuseKept(kept)
}
