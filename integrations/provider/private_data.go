package provider

import (
	"bytes"
	"context"
	"encoding/json"
	"reflect"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"metad/integrations/provider/plain"
)

const privateDataKey = "notes"

// privateData is the provider's own record of a resource. OpenTofu stores it as private state: it passes it from call to call,
// also through a saved plan and a state, and never prints it.
type privateData struct {
	// CorrelationID is a random id that links the calls for one resource. OpenTofu plans a replacement twice, and without this id
	// the second call would look like another resource.
	CorrelationID string `json:"ticket,omitempty"`
	// Successor is the configuration of the resource that replaces this one, without unknown values and write-only attributes.
	Successor object  `json:"successor,omitempty"`
	Adopted   adopted `json:"adopted,omitzero"`
	// Withheld holds possible secrets, for which the state has only random tokens; see plain.Withheld.
	Withheld plain.Withheld `json:"withheld,omitempty"`
}

// revealed returns the attributes of a state or a plan, with each token replaced by its real value.
func (p privateData) revealed(value tftypes.Value) object {
	return asObject(p.Withheld.Revealed(plain.Of(value)))
}

// privateState has the methods of the framework's type for private state, which the framework does not export.
type privateState interface {
	GetKey(ctx context.Context, key string) ([]byte, diag.Diagnostics)
	SetKey(ctx context.Context, key string, value []byte) diag.Diagnostics
}

func loadPrivateData(ctx context.Context, private privateState, diagnostics *diag.Diagnostics) (p privateData) {
	text, problems := private.GetKey(ctx, privateDataKey)
	diagnostics.Append(problems...)
	if len(text) == 0 {
		return p
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&p); err != nil {
		addError(diagnostics, "Cannot read the private state", err)
	}
	return p
}

func (p privateData) save(ctx context.Context, private privateState, diagnostics *diag.Diagnostics) {
	var text []byte
	if !reflect.DeepEqual(p, privateData{}) {
		var err error
		if text, err = json.Marshal(p); err != nil {
			addError(diagnostics, "Cannot write the private state", err)
		}
	}
	diagnostics.Append(private.SetKey(ctx, privateDataKey, text)...)
}
