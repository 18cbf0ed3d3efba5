// schemajson prints the provider's schema as `tofu providers schema -json` does, so that the provider's reference can be generated
// without OpenTofu.
package main

import (
	"context"
	"encoding/json"
	"log"
	"maps"
	"os"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"metad/integrations/provider"
)

type object = map[string]any

var nestingModes = map[tfprotov6.SchemaObjectNestingMode]string{
	tfprotov6.SchemaObjectNestingModeSingle: "single",
	tfprotov6.SchemaObjectNestingModeList:   "list",
	tfprotov6.SchemaObjectNestingModeSet:    "set",
	tfprotov6.SchemaObjectNestingModeMap:    "map",
}

func main() {
	schemas, err := provider.NewServer("").GetProviderSchema(context.Background(), &tfprotov6.GetProviderSchemaRequest{})
	if err != nil {
		log.Fatal(err)
	}
	// tfplugindocs looks for the key "metad", not for the provider's full address.
	err = json.NewEncoder(os.Stdout).Encode(object{"format_version": "1.0", "provider_schemas": object{"metad": object{
		"provider":            schemaOf(schemas.Provider),
		"resource_schemas":    schemasOf(schemas.ResourceSchemas),
		"data_source_schemas": schemasOf(schemas.DataSourceSchemas),
	}}})
	if err != nil {
		log.Fatal(err)
	}
}

func schemasOf(schemas map[string]*tfprotov6.Schema) object {
	result := object{}
	for name, schema := range schemas {
		result[name] = schemaOf(schema)
	}
	return result
}

func schemaOf(schema *tfprotov6.Schema) object {
	block := schema.Block
	if len(block.BlockTypes) > 0 {
		log.Fatal("nested blocks are not supported")
	}
	return object{"version": schema.Version, "block": withoutDefaults(object{
		"attributes": attributesOf(block.Attributes), "description": block.Description, "description_kind": "plain", "deprecated": block.Deprecated,
	})}
}

func attributesOf(attributes []*tfprotov6.SchemaAttribute) object {
	result := object{}
	for _, a := range attributes {
		members := object{
			"type": a.Type, "description": a.Description, "description_kind": "plain", "deprecated": a.Deprecated,
			"required": a.Required, "optional": a.Optional, "computed": a.Computed, "sensitive": a.Sensitive, "write_only": a.WriteOnly,
		}
		if nested := a.NestedType; nested != nil {
			members["nested_type"] = object{"attributes": attributesOf(nested.Attributes), "nesting_mode": nestingModes[nested.Nesting]}
		}
		result[a.Name] = withoutDefaults(members)
	}
	return result
}

func withoutDefaults(members object) object {
	maps.DeleteFunc(members, func(_ string, value any) bool { return value == nil || value == false || value == "" })
	return members
}
