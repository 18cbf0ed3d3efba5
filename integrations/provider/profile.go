package provider

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"metad/integrations/client"
)

// This file has the resource metad_profile, and the attribute `profiles` of metad_host.

var profileKind = kind{
	name: "profile",
	key:  "name",
	schema: schema.Schema{
		Description: "Boot files and data that many hosts share. Writing its boot files needs the scope admin",
		Attributes: withContentAttributes(map[string]schema.Attribute{
			"name":   keyAttribute("Name of the profile"),
			"tenant": schema.StringAttribute{Optional: true, Description: "The tenant. Giving the profile to a host of another one warns"},
			"data":   schema.DynamicAttribute{Optional: true, Description: "The content of /profiles/NAME. Without this attribute, that path is left to others"},
		}),
	},
	normalizers: map[string]normalizer{"name": normalizeName, "tenant": normalizeTenant, "data": normalizeData, "boot_files": normalizeTextFiles},
	read:        readProfile,
	write:       writeProfile,
	imported:    profiles.imported,
	owns:        profiles.owns,
	preview:     func(t plannedWrite) client.Write { return profiles.preview(t, addProfile) },
	checkFree:   profiles.checkFree,
	plan:        profiles.plan,
	checkPlan:   checkNoIgnoredFile,
}

func readProfile(ctx context.Context, api *client.Manage, prior object) (*remote, error) {
	profile, err := readDocument(ctx, api, profiles.route+asString(prior["name"]))
	if profile == nil {
		return nil, err
	}
	stored := profile.attributes
	profile.attributes = object{"tenant": stored["tenant"]}
	return profiles.withContent(ctx, api, prior, stored, profile)
}

func writeProfile(ctx context.Context, api *client.Manage, c change) (writeResult, error) {
	result, files, err := profiles.write(ctx, api, c, addProfile)
	if c.wanted == nil && client.HasStatus(err, http.StatusConflict) {
		err = fmt.Errorf("%w. If this configuration does that, first apply those hosts, and keep the profile until then", err)
	}
	result.computed = object{checksumsAttributeName: files.checksums()}
	return result, err
}

func addProfile(c change, files bootFiles, b *batch) error {
	document := object{}
	if c.before == nil || c.wanted["tenant"] != asString(c.before.attributes["tenant"]) {
		document["tenant"] = c.wanted["tenant"]
	}
	addFiles(c, files, document)
	b.add("put", profiles.route+c.key, document)
	return nil
}

// addProfiles adds the member `profiles` to a host only if the list changes, because nodes up to release 0.6.0 refuse it.
func addProfiles(c change, document object) error {
	if c.config["profiles"] == nil {
		return nil
	}
	var present, shown []string
	if c.before != nil {
		present = c.before.profiles
		shown, _ = asStrings(c.before.attributes["profiles"])
	}
	wanted, err := asStrings(c.config["profiles"])
	for _, name := range present {
		if !slices.Contains(wanted, name) && !slices.Contains(shown, name) {
			return fmt.Errorf("it has the profile %q, which the plan has not shown. Nothing was written. List it in profiles, or take it from the host", name)
		}
	}
	if !slices.Equal(present, wanted) {
		document["profiles"] = wanted
	}
	return err
}

// profileWarnings warns if `profiles` was removed from a host's configuration. The plan then shows them as removed, but they stay.
func profileWarnings(config, prior object) []string {
	kept, _ := asStrings(prior["profiles"])
	if config["profiles"] != nil || len(kept) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the host %q keeps its profiles: %s; to remove them, set profiles = []", prior["name"], strings.Join(kept, ", "))}
}
