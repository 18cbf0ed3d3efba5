package provider

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"metad/integrations/client"
	"metad/integrations/provider/plain"
)

// The system tests run the provider with tofu and real nodes.

func TestTheSchemasAreValid(t *testing.T) {
	schemas, err := providerserver.NewProtocol6(New("test")())().GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
	if err != nil || len(schemas.Diagnostics) > 0 || len(schemas.ResourceSchemas) != 5 || len(schemas.DataSourceSchemas) != 2 {
		t.Fatal(schemas, err)
	}
}

func TestApplyWritesOnlyOverWhatThePlanHasSeen(t *testing.T) {
	for name, c := range map[string]struct {
		// The value at each version, from 1. Only the last version is current when a write arrives.
		values     []any
		conditions []uint64
		err        string
	}{
		"unchanged":                    {[]any{"80"}, []uint64{1}, ""},
		"changed after the plan":       {[]any{"81"}, nil, "these attributes changed in the cluster after the plan was created: value"},
		"removed after the plan":       {[]any{nil}, nil, "the resource was removed after the plan"},
		"changed after the read":       {[]any{"80", "81"}, []uint64{1}, "these attributes changed in the cluster after the plan was created: value"},
		"only its version has changed": {[]any{"80", "80"}, []uint64{1, 2}, ""},
		"its version keeps changing":   {[]any{"80", "80", "80", "80", "80", "80"}, []uint64{1, 2, 3, 4, 5}, "other clients keep changing the resource"},
	} {
		var version uint64
		var conditions []uint64
		resource := lifecycle{kind: dataKind}
		resource.read = func(context.Context, *client.Manage, object) (*remote, error) {
			if version++; c.values[version-1] == nil {
				return nil, nil
			}
			return &remote{attributes: object{"value": c.values[version-1]}, version: version}, nil
		}
		resource.write = func(_ context.Context, _ *client.Manage, sent change) (writeResult, error) {
			if conditions = append(conditions, sent.before.version); sent.before.version < uint64(len(c.values)) {
				return writeResult{}, &client.Refusal{Status: http.StatusPreconditionFailed}
			}
			return writeResult{}, nil
		}
		_, err := resource.apply(t.Context(), object{"path": "/a", "value": "80"}, object{"path": "/a", "value": "90"})
		if (err == nil) != (c.err == "") || (err != nil && !strings.Contains(err.Error(), c.err)) || !reflect.DeepEqual(conditions, c.conditions) {
			t.Errorf("%s: wrote at %v, with the result %v", name, conditions, err)
		}
	}
}

func TestThePlanOfAHost(t *testing.T) {
	unknown, sum := plain.Unknown{}, func(text string) string { return checksumOf([]byte(text)) }
	prior := object{"id": "h-1", "instance_id": "i-1", "boot_files_sha256": object{"user-data": sum("old")}}
	for name, c := range map[string]struct {
		attribute             string
		files                 any
		checksums, instanceID any
	}{
		"a changed file":             {"boot_files", object{"user-data": "new", "meta-data": nil}, object{"user-data": sum("new")}, "i-1"},
		"an equal write-only file":   {"boot_files_base64_wo", object{"user-data": "b2xk"}, object{"user-data": sum("old")}, "i-1"},
		"a changed write-only file":  {"boot_files_wo", object{"user-data": "new"}, object{"user-data": unknown}, "i-1"},
		"unknown user-data":          {"boot_files", object{"user-data": unknown}, unknown, "i-1"},
		"unknown meta-data":          {"boot_files", object{"meta-data": unknown}, unknown, unknown},
		"unknown files":              {"boot_files", unknown, unknown, unknown},
		"meta-data with the same id": {"boot_files", object{"meta-data": "instance-id: i-1"}, object{"meta-data": sum("instance-id: i-1")}, "i-1"},
		"meta-data with another id":  {"boot_files", object{"meta-data": "instance-id: i-2"}, object{"meta-data": sum("instance-id: i-2")}, unknown},
	} {
		computed, _, err := planHost(object{"addresses": []any{}, c.attribute: c.files}, prior, adopted{})
		want := object{"id": "h-1", "instance_id": c.instanceID, "boot_files_sha256": c.checksums, "differs": object{}, hiddenAttributeName: object{}}
		if err != nil || !reflect.DeepEqual(computed, want) {
			t.Errorf("%s: %v, %v", name, computed, err)
		}
	}
}

func TestErrorsOfBootFilesQuoteNoContent(t *testing.T) {
	for want, config := range map[string]object{
		"is not standard base64": {"boot_files_base64_wo": object{"user-data": "secret!"}},
		"set it in only one":     {"boot_files": object{"user-data": ""}, "boot_files_wo": object{"user-data": "secret"}},
	} {
		if _, err := bootFilesOf(config); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestAnUnknownSettingIsNotReplacedByItsVariable(t *testing.T) {
	t.Setenv("METADCTL_ENDPOINTS", "127.0.0.1:1")
	if _, err := connect(object{"endpoints": []any{plain.Unknown{}}}); err == nil || !strings.Contains(err.Error(), "not known") {
		t.Error(err)
	}
}

func TestMessagesCannotControlATerminal(t *testing.T) {
	if got := printable("a\x1b[2J\u202e é\n"); got != "a\\u{1b}[2J\\u{202e} é\n" {
		t.Errorf("%q", got)
	}
}
