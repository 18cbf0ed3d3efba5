package provider

import (
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"metad/integrations/provider/plain"
)

// cannedNode answers reads from a table, and records writes.
type cannedNode struct {
	*httptest.Server
	mutex     sync.Mutex
	documents object
	// previewStatus refuses each preview, unless it is 0.
	previewStatus int
	// conflicts is the number of writes that are still to be refused with 409.
	conflicts int
	writes    []string
}

func newCannedNode(t *testing.T, documents object) *cannedNode {
	node := &cannedNode{documents: documents}
	node.Server = httptest.NewServer(node)
	t.Cleanup(node.Close)
	return node
}

func (n *cannedNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	w.Header().Set("X-Metad-Version", "7")
	document, isFound := n.documents[r.URL.Path]
	switch {
	case r.URL.Path == "/v1/cluster/status":
		w.WriteHeader(http.StatusForbidden)
	case strings.Contains(r.URL.Path, "-preview"):
		w.WriteHeader(cmp.Or(n.previewStatus, http.StatusOK))
		document = object{"message": "do[1]: the node says no"}
	case r.Method != http.MethodGet && n.conflicts > 0:
		n.conflicts--
		w.WriteHeader(http.StatusConflict)
		document = object{"message": "something is in the way"}
	case r.Method != http.MethodGet:
		body, _ := io.ReadAll(r.Body)
		n.writes = append(n.writes, r.Method+" "+r.URL.Path+" "+string(body))
	case !isFound:
		w.WriteHeader(http.StatusNotFound)
	}
	_ = json.NewEncoder(w).Encode(document)
}

func (n *cannedNode) set(path string, document any) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.documents[path] = document
}

func (n *cannedNode) written() string {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return strings.Join(n.writes, "\n")
}

// instance is one resource on its way through OpenTofu.
type instance struct {
	kind          kind
	state, config object
	// isForced stands for -replace, and ignoresAll for `ignore_changes = all`.
	isForced, ignoresAll bool

	planned                 object
	private, plannedPrivate []byte
	isReplaced              bool
}

// process makes the calls that OpenTofu 1.11 makes to one process of the provider.
type process struct {
	t      *testing.T
	server tfprotov6.ProviderServer
	// errors and warnings have the texts of all calls.
	errors, warnings string
}

func start(t *testing.T, node *cannedNode) *process {
	p := &process{t: t, server: providerserver.NewProtocol6(New("test")())()}
	schemas := must(p.server.GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{}))
	config := encode(schemas.Provider.ValueType(), object{"endpoints": []any{node.URL}})
	if !p.accept(must(p.server.ConfigureProvider(t.Context(), &tfprotov6.ConfigureProviderRequest{Config: config})).Diagnostics) {
		t.Fatal(p.errors)
	}
	return p
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func encode(wanted tftypes.Type, value object) *tfprotov6.DynamicValue {
	typed := tftypes.NewValue(wanted, nil)
	if value != nil {
		typed = plain.As(wanted, value)
	}
	return new(must(tfprotov6.NewDynamicValue(wanted, typed)))
}

func (p *process) encode(i *instance, value object) *tfprotov6.DynamicValue {
	return encode(i.kind.schema.Type().TerraformType(p.t.Context()), value)
}

func (p *process) decode(i *instance, value *tfprotov6.DynamicValue) object {
	return objectOf(must(value.Unmarshal(i.kind.schema.Type().TerraformType(p.t.Context()))))
}

func (p *process) accept(diagnostics []*tfprotov6.Diagnostic) bool {
	before := p.errors
	for _, one := range diagnostics {
		if text := one.Summary + ": " + one.Detail + "\n"; one.Severity == tfprotov6.DiagnosticSeverityError {
			p.errors += text
		} else {
			p.warnings += text
		}
	}
	return p.errors == before
}

func (i *instance) typeName() string {
	return "metad_" + i.kind.name
}

func (p *process) importAs(i *instance, id string) {
	answer := must(p.server.ImportResourceState(p.t.Context(), &tfprotov6.ImportResourceStateRequest{TypeName: i.typeName(), ID: id}))
	if !p.accept(answer.Diagnostics) {
		p.t.Fatal(p.errors)
	}
	i.state, i.private = p.decode(i, answer.ImportedResources[0].State), answer.ImportedResources[0].Private
	p.refresh(i)
}

func (p *process) refresh(i *instance) {
	request := &tfprotov6.ReadResourceRequest{TypeName: i.typeName(), CurrentState: p.encode(i, i.state), Private: i.private}
	if answer := must(p.server.ReadResource(p.t.Context(), request)); p.accept(answer.Diagnostics) {
		i.state, i.private = p.decode(i, answer.NewState), answer.Private
	}
}

func (p *process) refreshAndPlan(i *instance) bool {
	p.refresh(i)
	return p.plan(i)
}

func (p *process) plan(i *instance) bool {
	config := i.config
	if config != nil {
		request := &tfprotov6.ValidateResourceConfigRequest{TypeName: i.typeName(), Config: p.encode(i, config)}
		if !p.accept(must(p.server.ValidateResourceConfig(p.t.Context(), request)).Diagnostics) {
			return false
		}
	}
	if i.ignoresAll {
		config = maps.Clone(i.state)
		maps.DeleteFunc(config, func(name string, _ any) bool {
			return i.kind.schema.Attributes[name].IsComputed() && !i.kind.schema.Attributes[name].IsOptional()
		})
	}
	answer := p.planOnce(i, i.state, config, i.private)
	i.isReplaced = answer != nil && i.state != nil && (i.isForced || len(answer.RequiresReplace) > 0)
	if i.isReplaced {
		answer = p.planOnce(i, nil, i.config, answer.PlannedPrivate)
	}
	if answer != nil {
		i.planned, i.plannedPrivate = p.decode(i, answer.PlannedState), answer.PlannedPrivate
	}
	return answer != nil
}

func (p *process) planOnce(i *instance, prior, config object, private []byte) *tfprotov6.PlanResourceChangeResponse {
	proposed := maps.Clone(config)
	for name, attribute := range i.kind.schema.Attributes {
		if config != nil && config[name] == nil && attribute.IsComputed() {
			proposed[name] = prior[name]
		}
	}
	answer := must(p.server.PlanResourceChange(p.t.Context(), &tfprotov6.PlanResourceChangeRequest{
		TypeName: i.typeName(), PriorState: p.encode(i, prior), Config: p.encode(i, config), ProposedNewState: p.encode(i, proposed),
		PriorPrivate: private,
	}))
	if !p.accept(answer.Diagnostics) {
		return nil
	}
	return answer
}

// destroy is also the first step of a replacement. OpenTofu does not plan it again.
func (p *process) destroy(i *instance) {
	p.applyOnce(i, nil, nil)
}

// apply plans a creation or an update again, and carries it out.
func (p *process) apply(i *instance) {
	if p.plan(i) {
		p.applyOnce(i, i.planned, i.config)
	}
}

func (p *process) applyOnce(i *instance, planned, config object) {
	answer := must(p.server.ApplyResourceChange(p.t.Context(), &tfprotov6.ApplyResourceChangeRequest{
		TypeName: i.typeName(), PriorState: p.encode(i, i.state), Config: p.encode(i, config), PlannedState: p.encode(i, planned),
		PlannedPrivate: i.plannedPrivate,
	}))
	if p.accept(answer.Diagnostics) {
		i.state, i.private = p.decode(i, answer.NewState), answer.Private
	}
}
