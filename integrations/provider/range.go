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

var rangeKind = kind{
	name: "range",
	key:  "range",
	schema: schema.Schema{
		Description: "One mapping and one set of rules for the addresses of a range that have none of their own",
		Attributes: map[string]schema.Attribute{
			"range":   keyAttribute("A range such as 10.0.8.0/24 or 10.0.8.0/24@red"),
			"mapping": mappingAttribute,
			"rules":   rulesAttribute,
		},
	},
	forms:      map[string]form{"range": rangeForm, "mapping": mappingForm, "rules": rulesForm},
	read:       readRange,
	write:      writeRange,
	owns:       ownedByRange,
	preview:    previewRange,
	expectFree: expectFreeRange,
}

func rangeForm(value any, _ object) (any, error) {
	text, _, _ := strings.Cut(textOf(value), "@")
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix.Addr().Is4In6() {
		return nil, fmt.Errorf("%q is not a range; expected one such as 10.0.8.0/24 or 10.0.8.0/24@red", value)
	}
	if prefix != prefix.Masked() {
		return nil, fmt.Errorf("%q has host bits set; the range around it is %s", value, prefix.Masked())
	}
	network := networkOf(textOf(value))
	return inNetwork(prefix.String(), network), checkNetworkName(network)
}

func ownedByRange(resource object) []place {
	if name, err := rangeForm(resource["range"], nil); err == nil {
		return []place{{inRanges, textOf(name)}}
	}
	return nil
}

func readRange(ctx context.Context, api *client.Manage, prior object) (*found, error) {
	stored, err := readDocument(ctx, api, "/v1/ranges/"+textOf(prior["range"]))
	if stored != nil {
		stored.attributes = grantOf(stored.attributes)
	}
	return stored, err
}

func writeRange(ctx context.Context, api *client.Manage, c change) (written, error) {
	return putDocument(ctx, api, c, "/v1/ranges/", grantDocument(c.wanted))
}

func previewRange(t trial) client.Write {
	var b batch
	b.add("put", "/v1/ranges/"+textOf(t.wanted["range"]), grantDocument(t.wanted))
	return b.preview()
}

func expectFreeRange(ctx context.Context, api *client.Manage, t trial) error {
	if slices.Equal(ownedByRange(t.prior), ownedByRange(t.config)) {
		return nil
	}
	return expectAbsent(ctx, api, "/v1/ranges/"+textOf(t.wanted["range"]))
}
