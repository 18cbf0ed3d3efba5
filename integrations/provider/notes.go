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

const notesKey = "notes"

// notes are the private state of a resource. OpenTofu passes them from call to call, also through a saved plan and a state.
type notes struct {
	// Ticket is a random id that links the calls for one resource. OpenTofu plans a replacement twice, and without the ticket
	// the second call would look like another resource.
	Ticket string `json:"ticket,omitempty"`
	// Successor is the known configuration of the resource that replaces this one, without write-only attributes.
	Successor object  `json:"successor,omitempty"`
	Adopted   adopted `json:"adopted,omitzero"`
	// Withheld holds the real values for the tokens in the state; see plain.Withheld.
	Withheld plain.Withheld `json:"withheld,omitempty"`
}

// revealed returns the attributes of a state or a plan, with each token replaced by its real value.
func (n notes) revealed(value tftypes.Value) object {
	return membersOf(n.Withheld.Revealed(plain.Of(value)))
}

// privateState describes a type that the framework does not export.
type privateState interface {
	GetKey(ctx context.Context, key string) ([]byte, diag.Diagnostics)
	SetKey(ctx context.Context, key string, value []byte) diag.Diagnostics
}

func notesOf(ctx context.Context, private privateState, diagnostics *diag.Diagnostics) (n notes) {
	text, problems := private.GetKey(ctx, notesKey)
	diagnostics.Append(problems...)
	if len(text) == 0 {
		return n
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&n); err != nil {
		addError(diagnostics, "Cannot read the private state", err)
	}
	return n
}

func (n notes) save(ctx context.Context, private privateState, diagnostics *diag.Diagnostics) {
	var text []byte
	if !reflect.DeepEqual(n, notes{}) {
		var err error
		if text, err = json.Marshal(n); err != nil {
			addError(diagnostics, "Cannot write the private state", err)
		}
	}
	diagnostics.Append(private.SetKey(ctx, notesKey, text)...)
}
