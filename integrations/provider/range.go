package provider

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/client"
)

// This file defines the resource metad_range. It says which metadata the unregistered machines of a CIDR range see.

var rangeKind = kind{
	name: "range",
	key:  "range",
	schema: schema.Schema{
		Description: "The default mapping and access rules for a CIDR range. They apply to the addresses in the range that have none of their own",
		Attributes: map[string]schema.Attribute{
			"range":   keyAttribute("A range such as 10.0.8.0/24 or 10.0.8.0/24@red"),
			"mapping": mappingAttribute,
			"rules":   rulesAttribute,
			"expose": schema.MapAttribute{
				Optional: true, ElementType: types.SetType{ElemType: types.StringType},
				Description: `For each path in the range's rules or mapping, the other tenants whose data its machines may see there. "*" stands for every tenant. If omitted, the provider does not manage them`,
			},
		},
	},
	normalizers: map[string]normalizer{"range": normalizeRange, "mapping": normalizeMapping, "rules": normalizeRules, "expose": normalizeExposed},
	read:        readRange,
	write:       writeRange,
	owns:        ownedByRange,
	preview:     previewRange,
	checkFree:   checkRangeFree,
}

func normalizeRange(value any, _ object) (any, error) {
	text, _, _ := strings.Cut(asString(value), "@")
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix.Addr().Is4In6() {
		return nil, fmt.Errorf("%q is not a range; expected one such as 10.0.8.0/24 or 10.0.8.0/24@red", value)
	}
	if prefix != prefix.Masked() {
		return nil, fmt.Errorf("%q has host bits set; the range that contains it is %s", value, prefix.Masked())
	}
	network := networkOf(asString(value))
	return inNetwork(prefix.String(), network), checkNetworkName(network)
}

func ownedByRange(resource object) []place {
	if name, err := normalizeRange(resource["range"], nil); err == nil {
		return []place{{inRanges, asString(name)}}
	}
	return nil
}

func readRange(ctx context.Context, api *client.Manage, prior object) (*remote, error) {
	stored, err := readDocument(ctx, api, "/v1/ranges/"+asString(prior["range"]))
	if stored != nil {
		stored.attributes = grantOf(stored.document)
		if prior["expose"] != nil {
			stored.attributes["expose"], err = readExposed(ctx, api, asString(prior["range"]))
		}
	}
	return stored, err
}

func writeRange(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	if c.wanted == nil || c.config["expose"] == nil {
		return putDocument(ctx, api, c, "/v1/ranges/", grantDocument(c.wanted))
	}
	b, before := rangeBatch(c.wanted, c.config), c.before
	if c.relocates {
		b.require("range", "/"+c.priorKey, before)
		b.remove("/v1/ranges/" + c.priorKey)
		before = nil
	}
	b.require("range", "/"+c.key, before)
	answer, err := b.send(ctx, api)
	return writeResult{warnings: answer.Warnings}, err
}

// rangeBatch writes a range together with its exposure, because the cluster refuses a new path to another tenant without it.
func rangeBatch(wanted, config object) (b batch) {
	name := asString(wanted["range"])
	b.add("put", "/v1/ranges/"+name, grantDocument(wanted))
	if paths := config["expose"]; paths != nil {
		b.add("put", "/v1/exposures/"+name, object{"paths": paths})
	}
	return b
}

func previewRange(w plannedWrite) client.Write {
	return rangeBatch(w.wanted, w.config).preview()
}

func checkRangeFree(ctx context.Context, api *client.Manage, w plannedWrite) error {
	if slices.Equal(ownedByRange(w.prior), ownedByRange(w.config)) {
		return nil
	}
	return checkAbsent(ctx, api, "/v1/ranges/"+asString(w.wanted["range"]))
}
