package provider

import (
	"context"
	"math/big"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// A number with fewer digits before its zeros, such as 6.02e23, is meant as it arrives.
const minRoundedDigits = 13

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
// compares the plan with the exact number, calls it invalid, and prints the whole value with its secrets. No answer is right for both
// numbers, and a refusal would also hit the literal. So such a plan waives the comparison, and warns.
func (s server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	resp, err := s.ProviderServer.PlanResourceChange(ctx, req)
	if err != nil || resp.PlannedState == nil {
		return resp, err
	}
	schemas, err := s.GetProviderSchema(ctx, &tfprotov6.GetProviderSchemaRequest{})
	if err != nil {
		return nil, err
	}
	stateType := schemas.ResourceSchemas[req.TypeName].ValueType()
	plan, err := resp.PlannedState.Unmarshal(stateType)
	if err != nil {
		return nil, err
	}
	prior, err := req.PriorState.Unmarshal(stateType)
	if err != nil {
		return nil, err
	}
	stored := doubtfulNumbers(prior)
	for digits, path := range doubtfulNumbers(plan) {
		resp.UnsafeToUseLegacyTypeSystem = true
		if stored[digits] == nil && !strings.Contains(digits, ".") && len(strings.Trim(digits, "-0")) >= minRoundedDigits {
			resp.Diagnostics = append(resp.Diagnostics, &tfprotov6.Diagnostic{
				Severity: tfprotov6.DiagnosticSeverityWarning, Attribute: tftypes.NewAttributePathWithSteps(path.Steps()[:1]),
				Summary: "OpenTofu may have rounded a large number",
				Detail:  `A result such as pow(2, 64) is stored with zeros for its last digits. To store them all, write format("%.0f", pow(2, 64)).`,
			})
		}
	}
	return resp, nil
}

// doubtfulNumbers returns, by their digits, the paths of the numbers that OpenTofu may know with other digits.
func doubtfulNumbers(value tftypes.Value) map[string]*tftypes.AttributePath {
	found := map[string]*tftypes.AttributePath{}
	// The visitor returns no error.
	_ = tftypes.Walk(value, func(path *tftypes.AttributePath, part tftypes.Value) (bool, error) {
		var number big.Float
		if part.Type().Is(tftypes.Number) && !part.IsNull() && part.As(&number) == nil && isDoubtful(&number) {
			found[number.Text('f', -1)] = tftypes.NewAttributePathWithSteps(path.Steps())
		}
		return true, nil
	})
	return found
}

// isDoubtful is true for the shortest spelling of a float64 whose exact digits are more. OpenTofu sends a large integer in that spelling,
// and a fraction as the float64 itself. Integers of 64 bits, and other fractions, arrive whole.
func isDoubtful(number *big.Float) bool {
	float, accuracy := number.Float64()
	_, asInteger := number.Int64()
	if number.IsInf() || (number.IsInt() && asInteger == big.Exact) || (!number.IsInt() && accuracy != big.Exact) {
		return false
	}
	nearest := big.NewFloat(float)
	shortest := nearest.Text('f', -1)
	return number.Text('f', -1) == shortest && nearest.SetPrec(512).Text('f', -1) != shortest
}
