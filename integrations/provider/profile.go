package provider

import (
	"context"
	"fmt"
	"net/http"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"metad/integrations/client"
)

// This file defines the resource metad_profile: boot files and data that many hosts share.

var profileKind = kind{
	name: "profile",
	key:  "name",
	schema: schema.Schema{
		Description: "Boot files and data that many hosts share. Writing a profile's boot files requires the admin scope",
		Attributes: profiles.withSharedAttributes(map[string]schema.Attribute{
			"tenant": schema.StringAttribute{Optional: true, Description: "The tenant that owns the profile. A host of another tenant cannot get the profile"},
		}),
	},
	normalizers: map[string]normalizer{"name": normalizeName, "tenant": normalizeTenant, "data": normalizeData, "boot_files": normalizeTextFiles},
	read:        readProfile,
	write:       writeProfile,
	imported:    profiles.imported,
	owns:        profiles.owns,
	preview:     func(w plannedWrite) client.Write { return profiles.preview(w, addProfile) },
	checkFree:   profiles.checkFree,
	plan:        profiles.plan,
	checkPlan:   checkNoIgnoredFile,
}

func readProfile(ctx context.Context, api *client.Manage, prior object) (*remote, error) {
	profile, err := readDocument(ctx, api, profiles.route+asString(prior["name"]))
	if profile == nil {
		return nil, err
	}
	profile.attributes = object{"tenant": profile.document["tenant"]}
	return profiles.readContent(ctx, api, prior, profile)
}

func writeProfile(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	result, _, err := profiles.write(ctx, api, c, addProfile)
	if c.wanted == nil && client.HasStatus(err, http.StatusConflict) {
		// If a host or a network has referred to the profile, OpenTofu starts its update only after this removal, so a retry can't help.
		// Only create_before_destroy reverses that order, and a provider can't set it.
		err = fmt.Errorf("%w. If this configuration already removes the profile from those hosts or networks, first apply only those resources with -target=metad_host.LABEL or -target=metad_network.LABEL, "+
			"and then apply again. To remove a profile in one apply, the profile must already have been applied with `lifecycle { create_before_destroy = true }`", err)
	}
	return result, err
}

func addProfile(c change, files bootFiles, b *batch) error {
	document := object{}
	if c.before == nil || c.wanted["tenant"] != asString(c.before.attributes["tenant"]) {
		document["tenant"] = c.wanted["tenant"]
	}
	addTakeData(c, document)
	addFiles(c, files, document)
	addMerge(c, document)
	b.add("put", profiles.route+c.key, document)
	return nil
}
