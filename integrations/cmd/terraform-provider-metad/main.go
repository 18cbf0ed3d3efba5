// terraform-provider-metad is the provider for OpenTofu and Terraform. They start it; it has no command line.
package main

import (
	"log"
	"os"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6/tf6server"

	"metad/integrations/provider"
)

// The release build sets it.
var version = "dev"

func main() {
	// At lower levels, the plugin framework logs the path of each part of a value. The path of an item in a set contains the
	// item itself, which may be a secret.
	if err := os.Setenv("TF_LOG_SDK_FRAMEWORK", "warn"); err != nil {
		log.Fatal(err)
	}
	if err := tf6server.Serve(provider.Address, func() tfprotov6.ProviderServer { return provider.NewServer(version) }); err != nil {
		log.Fatal(err)
	}
}
