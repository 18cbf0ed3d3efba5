// terraform-provider-metad is the provider for OpenTofu and Terraform. They start it; it has no command line.
package main

import (
	"log"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6/tf6server"

	"metad/integrations/provider"
)

// The release sets it.
var version = "dev"

func main() {
	if err := tf6server.Serve(provider.Address, func() tfprotov6.ProviderServer { return provider.NewServer(version) }); err != nil {
		log.Fatal(err)
	}
}
