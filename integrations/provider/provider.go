// Package provider is the provider for OpenTofu and Terraform. It manages hosts, profiles, data, networks and ranges.
//
// Start with kind.go, which describes a resource type, and lifecycle.go, which runs it. integrations/README.md explains the design.
package provider

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"metad/integrations/client"
	"metad/integrations/provider/connection"
	"metad/integrations/provider/plain"
)

// Address is the provider's source in a configuration. No registry has it: the domain is reserved for private use.
const Address = "metad.internal/metad/metad"

type metadProvider struct {
	version string
}

// New returns the factory that the plugin server takes.
func New(version string) func() provider.Provider {
	return func() provider.Provider { return metadProvider{version} }
}

func (p metadProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "metad", p.version
}

func (metadProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	text := func(description string) schema.Attribute {
		return schema.StringAttribute{Optional: true, Description: description}
	}
	resp.Schema.Attributes = map[string]schema.Attribute{
		"endpoints":  schema.ListAttribute{Optional: true, ElementType: types.StringType, Description: "Addresses of the nodes' manage ports, each as HOST:PORT or a URL (env: METADCTL_ENDPOINTS)"},
		"context":    text("Name of a saved metadctl context to take the connection settings from (env: METADCTL_CONTEXT)"),
		"token":      schema.StringAttribute{Optional: true, Sensitive: true, Description: "The cluster's manage token, or a token created with metadctl token create"},
		"token_file": text("File with the token (env: METADCTL_TOKEN_FILE)"),
		"ca":         text("File with the CA certificates for verifying the nodes (env: METADCTL_CA)"),
		"cert":       text("File with a client certificate, instead of a token (env: METADCTL_CERT)"),
		"key":        text("File with the private key of cert (env: METADCTL_KEY)"),
		"insecure":   schema.BoolAttribute{Optional: true, Description: "Allow sending the token over unencrypted HTTP to other machines (env: METADCTL_INSECURE)"},
		"timeout":    text(`Time limit of one request with all its retries. Default: "30s"`),
	}
}

func (metadProvider) Configure(_ context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	api, err := connect(objectOf(req.Config.Raw))
	if err != nil {
		addError(&resp.Diagnostics, "Cannot configure the metad provider", err)
		return
	}
	resp.ResourceData, resp.DataSourceData = cluster{api, newOwners(), new(atomic.Bool)}, api
}

func connect(config object) (*client.Manage, error) {
	for name, value := range config {
		// Don't fall back to an environment variable: the plan could be made against the wrong cluster.
		if !plain.IsKnown(value) {
			return nil, fmt.Errorf("%s is not known before the apply; first apply the resources that it depends on, with -target", name)
		}
	}
	endpoints, err := asStrings(config["endpoints"])
	if err != nil {
		return nil, fmt.Errorf("endpoints: %w", err)
	}
	settings := connection.Settings{
		Endpoints: strings.Join(endpoints, ","),
		Context:   asString(config["context"]),
		Token:     asString(config["token"]),
		TokenFile: asString(config["token_file"]),
		CA:        asString(config["ca"]),
		Cert:      asString(config["cert"]),
		Key:       asString(config["key"]),
	}
	if insecure, ok := config["insecure"].(bool); ok {
		settings.Insecure = &insecure
	}
	if settings.Timeout, err = timeoutOf(config, 0); err != nil {
		return nil, err
	}
	return connection.Open(settings)
}

func timeoutOf(config object, fallback time.Duration) (time.Duration, error) {
	if config["timeout"] == nil {
		return fallback, nil
	}
	return connection.ParseTimeout(asString(config["timeout"]))
}

func (metadProvider) Resources(context.Context) []func() resource.Resource {
	var factories []func() resource.Resource
	for _, kind := range []kind{hostKind, profileKind, dataKind, networkKind, rangeKind} {
		factories = append(factories, func() resource.Resource { return &lifecycle{kind: kind} })
	}
	return factories
}

func (metadProvider) DataSources(context.Context) []func() datasource.DataSource {
	return []func() datasource.DataSource{
		func() datasource.DataSource { return new(hostSource) },
		func() datasource.DataSource { return new(dataSource) },
	}
}
