package provider

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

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
		},
	},
	normalizers: map[string]normalizer{"range": normalizeRange, "mapping": normalizeMapping, "rules": normalizeRules},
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
	}
	return stored, err
}

func writeRange(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	return putDocument(ctx, api, c, "/v1/ranges/", grantDocument(c.wanted))
}

func previewRange(w plannedWrite) client.Write {
	var b batch
	b.add("put", "/v1/ranges/"+asString(w.wanted["range"]), grantDocument(w.wanted))
	return b.preview()
}

func checkRangeFree(ctx context.Context, api *client.Manage, w plannedWrite) error {
	if slices.Equal(ownedByRange(w.prior), ownedByRange(w.config)) {
		return nil
	}
	return checkAbsent(ctx, api, "/v1/ranges/"+asString(w.wanted["range"]))
}
