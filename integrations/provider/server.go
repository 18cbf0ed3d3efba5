package provider

import (
	"context"
	"math/big"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// NewServer returns the provider as a server of the plugin protocol.
func NewServer(version string) tfprotov6.ProviderServer {
	return server{providerserver.NewProtocol6(New(version)())()}
}

type server struct {
	tfprotov6.ProviderServer
}

// PlanResourceChange lets OpenTofu accept a number that it has rounded itself.
//
// The protocol drops the precision of a number: pow(2, 64) arrives as 18446744073709550000, just like that literal. OpenTofu then
// compares the plan with the exact number, and calls it invalid. No answer is right for both, so such a plan waives the comparison.
func (s server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	resp, err := s.ProviderServer.PlanResourceChange(ctx, req)
	if err != nil || resp.PlannedState == nil {
		return resp, err
	}
	schemas, err := s.GetProviderSchema(ctx, &tfprotov6.GetProviderSchemaRequest{})
	if err != nil {
		return nil, err
	}
	plan, err := resp.PlannedState.Unmarshal(schemas.ResourceSchemas[req.TypeName].ValueType())
	if err != nil {
		return nil, err
	}
	resp.UnsafeToUseLegacyTypeSystem = mayBeRounded(plan)
	return resp, nil
}

// mayBeRounded tells whether the value has a number other than an integer of 64 bits.
func mayBeRounded(value tftypes.Value) (found bool) {
	// The visitor returns no error.
	_ = tftypes.Walk(value, func(_ *tftypes.AttributePath, part tftypes.Value) (bool, error) {
		var number big.Float
		if part.Type().Is(tftypes.Number) && !part.IsNull() && part.As(&number) == nil {
			_, accuracy := number.Int64()
			found = found || accuracy != big.Exact || !number.IsInt()
		}
		return !found, nil
	})
	return found
}
