package provider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// This file has the data sources metad_data and metad_host. The latter can wait for a report, in which a guest tells the cluster
// that it has booted, or posts its password.

const (
	defaultReportWait = 10 * time.Minute
	// A report does not create a version, so a long poll can't wait for it. The data source polls at this interval.
	reportPause = time.Second
)

// source gives both data sources their client.
type source struct {
	api *client.Manage
}

func (s *source) Configure(_ context.Context, req datasource.ConfigureRequest, _ *datasource.ConfigureResponse) {
	s.api, _ = req.ProviderData.(*client.Manage)
}

type dataSource struct{ source }

func (*dataSource) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_data"
}

func (*dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema.Description = "Reads one path of the metadata tree: a single value, or a subtree"
	resp.Schema.Attributes = map[string]schema.Attribute{
		"path":  schema.StringAttribute{Required: true, Description: "The path to read, such as /roles/web/port"},
		"value": schema.DynamicAttribute{Computed: true, Description: "The data at the path: a string, or lists and objects of strings. It is not marked as sensitive"},
	}
}

func (s *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	path := asString(objectOf(req.Config.Raw)["path"])
	var data *remote
	err := checkPath(path)
	if err == nil {
		data, err = readTree(ctx, s.api, path)
	}
	if err == nil && data.attributes == nil {
		err = errors.New("there is nothing at this path")
	}
	if err != nil {
		addError(&resp.Diagnostics, fmt.Sprintf("Cannot read the data %q", path), err)
		return
	}
	resp.State.Raw = plain.With(req.Config.Raw, object{"value": plain.WithLists(data.attributes["value"])})
}

type hostSource struct{ source }

func (*hostSource) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_host"
}

func (*hostSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	text := func(description string) schema.Attribute {
		return schema.StringAttribute{Computed: true, Description: description}
	}
	list := func(description string) schema.Attribute {
		return schema.ListAttribute{Computed: true, ElementType: types.StringType, Description: description}
	}
	resp.Schema.Description = "Reads a host, and what its guest reported after booting. The reported attributes are null until the guest sends them"
	resp.Schema.Attributes = map[string]schema.Attribute{
		"name":               schema.StringAttribute{Required: true, Description: "Name of the host"},
		"wait_for":           schema.StringAttribute{Optional: true, Description: `What to wait for: "boot" (the guest reports that it has booted) or "password" (the guest posts its Windows password)`},
		"timeout":            schema.StringAttribute{Optional: true, Description: `Time limit for wait_for. Default: "10m"`},
		"id":                 text("The id of the host. A host that is removed and added again gets a new id"),
		"instance_id":        text("The instance-id for cloud-init"),
		"tenant":             text("The tenant or OpenStack project that owns the host"),
		"addresses":          list("The IP addresses of the host, each as ADDRESS or ADDRESS@NETWORK"),
		"macs":               list("The MAC addresses of the host, each as MAC or MAC@NETWORK"),
		"networks":           list("All networks of the host"),
		"profiles":           list("The profiles of the host. Later profiles take precedence"),
		"booted_at":          text("The time at which the guest reported that it had booted"),
		"hostname":           text("The hostname that the guest has reported"),
		"fqdn":               text("The FQDN that the guest has reported"),
		"ssh_host_keys":      list("The SSH host keys that the guest has reported"),
		"encrypted_password": text("The Windows password that the guest has reported, in base64"),
	}
}

func (s *hostSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	config := objectOf(req.Config.Raw)
	attributes, err := s.await(ctx, config)
	if err != nil {
		addError(&resp.Diagnostics, "Cannot read "+hostKind.describe(config), err)
		return
	}
	resp.State.Raw = plain.With(req.Config.Raw, attributes)
}

func (s *hostSource) await(ctx context.Context, config object) (object, error) {
	name, awaited := asString(config["name"]), config["wait_for"]
	timeout, err := timeoutOf(config, defaultReportWait)
	if err = errors.Join(err, plain.CheckName(name)); err != nil {
		return nil, err
	}
	if awaited != nil && awaited != "boot" && awaited != "password" {
		return nil, fmt.Errorf(`wait_for: expected "boot" or "password", not %q`, awaited)
	}
	for end := time.Now().Add(timeout); ; client.Sleep(ctx, reportPause) {
		report, err := s.readExisting(ctx, "/v1/reports/"+name)
		if err != nil {
			return nil, err
		}
		if awaited == nil || report[asString(awaited)] != nil {
			host, err := s.readExisting(ctx, "/v1/hosts/"+name)
			if err != nil {
				return nil, err
			}
			// If the ids differ, the host was replaced between the two reads. Read both again.
			if host["instanceId"] == report["instanceId"] {
				return hostWithReport(host, report), nil
			}
		} else if report["allowed"] != true {
			return nil, errors.New("none of the host's networks allows reports from guests; set reports = true in a metad_network, and add that resource to depends_on")
		}
		if time.Now().After(end) {
			return nil, fmt.Errorf("the guest has not reported within %s; `metadctl requests %s` shows whether it has sent any requests", timeout, name)
		}
	}
}

func (s *hostSource) readExisting(ctx context.Context, path string) (object, error) {
	found, err := readDocument(ctx, s.api, path)
	if found == nil {
		return nil, cmp.Or(err, errors.New("it does not exist"))
	}
	return found.document, nil
}

// allNetworksOf returns the networks of a host, including those of its MAC addresses, which the member `networks` omits.
func allNetworksOf(host object) []any {
	networks := slices.Clone(asList(host["networks"]))
	for _, mac := range macsOf(host["macs"]) {
		networks = append(networks, networkOf(mac))
	}
	return distinct(networks)
}

func hostWithReport(host, report object) object {
	boot := asObject(report["boot"])
	return object{
		"id": host["id"], "instance_id": host["instanceId"], "tenant": host["tenant"],
		"addresses": host["addresses"], "macs": distinct(host["macs"]), "networks": allNetworksOf(host), "profiles": distinct(host["profiles"]),
		"booted_at": boot["time"], "hostname": boot["hostname"], "fqdn": boot["fqdn"], "ssh_host_keys": boot["keys"],
		"encrypted_password": asObject(report["password"])["encrypted"],
	}
}
