package provider

import (
	"context"
	"math/big"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// Warn only about numbers with at least this many significant digits. One with fewer, such as 6.02e23, is probably a literal.
const minRoundedDigits = 13

// NewServer returns the provider as a server of the plugin protocol.
func NewServer(version string) tfprotov6.ProviderServer {
	return server{providerserver.NewProtocol6(New(version)())()}
}

// server wraps the plugin framework's server, to work around OpenTofu's rounding of large numbers in PlanResourceChange.
type server struct {
	tfprotov6.ProviderServer
}

// PlanResourceChange keeps OpenTofu from rejecting a plan because of a number that OpenTofu itself has rounded.
//
// The plugin protocol loses precision: pow(2, 64) arrives as 18446744073709550000, exactly as that literal would. OpenTofu
// then compares our plan with the exact number, calls the plan invalid, and prints the whole value with its secrets. We can't
// tell a rounded result from a literal, so we can neither correct nor refuse the number. Instead, the response has a warning, and
// turns that comparison off with UnsafeToUseLegacyTypeSystem.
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
	stored := possiblyRoundedNumbers(prior)
	for digits, path := range possiblyRoundedNumbers(plan) {
		resp.UnsafeToUseLegacyTypeSystem = true
		if stored[digits] == nil && !strings.Contains(digits, ".") && len(strings.Trim(digits, "-0")) >= minRoundedDigits {
			resp.Diagnostics = append(resp.Diagnostics, &tfprotov6.Diagnostic{
				Severity: tfprotov6.DiagnosticSeverityWarning, Attribute: tftypes.NewAttributePathWithSteps(path.Steps()[:1]),
				Summary: "OpenTofu may have rounded a large number",
				Detail:  `A result such as pow(2, 64) is stored with zeros for its last digits. To store the exact number, write format("%.0f", pow(2, 64)).`,
			})
		}
	}
	return resp, nil
}

// possiblyRoundedNumbers finds the numbers for which mayBeRounded is true. It maps the digits of each to its path.
func possiblyRoundedNumbers(value tftypes.Value) map[string]*tftypes.AttributePath {
	found := map[string]*tftypes.AttributePath{}
	// The visitor returns no error.
	_ = tftypes.Walk(value, func(path *tftypes.AttributePath, part tftypes.Value) (bool, error) {
		var number big.Float
		if part.Type().Is(tftypes.Number) && !part.IsNull() && part.As(&number) == nil && mayBeRounded(&number) {
			found[number.Text('f', -1)] = tftypes.NewAttributePathWithSteps(path.Steps())
		}
		return true, nil
	})
	return found
}

// mayBeRounded tells whether the number may have been rounded on its way from OpenTofu. That is possible if it is the short
// decimal form of a float64 whose exact value has other digits. For example, 2^64 is exactly 18446744073709551616, but its
// short form is 18446744073709550000. Integers that fit an int64, and fractions that are not exactly a float64, always arrive
// unchanged.
func mayBeRounded(number *big.Float) bool {
	float, accuracy := number.Float64()
	_, asInteger := number.Int64()
	if number.IsInf() || (number.IsInt() && asInteger == big.Exact) || (!number.IsInt() && accuracy != big.Exact) {
		return false
	}
	nearest := big.NewFloat(float)
	shortest := nearest.Text('f', -1)
	return number.Text('f', -1) == shortest && nearest.SetPrec(512).Text('f', -1) != shortest
}
