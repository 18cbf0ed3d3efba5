package provider

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"metad/integrations/client"
)

// A write may succeed only after another write of the same apply, which OpenTofu runs in parallel. For example, a host can take an
// address only after another host has released it. `send` retries such a write for conflictWait.
const (
	conflictWait  = 5 * time.Second
	conflictPause = 250 * time.Millisecond
)

// batch is the body of POST /v1/batch, a transaction: the cluster applies all operations in Do if all conditions in If hold.
type batch struct {
	If []object `json:"if,omitempty"`
	Do []object `json:"do"`
	// retriesConflict makes `send` retry after a 409. A host may be waiting for its profile to be created, or a profile for its
	// hosts to drop it.
	retriesConflict bool
}

// require adds the condition that a path is unchanged since it was read. If `read` is nil or empty, the path must still be absent.
func (b *batch) require(tree, path string, read *remote) {
	if read == nil || read.version == 0 {
		b.If = append(b.If, object{"tree": tree, "path": path, "absent": true})
	} else {
		b.If = append(b.If, object{"tree": tree, "path": path, "version": read.version})
	}
}

// add appends the operation "put", "post" or "patch". The route must not be escaped yet.
func (b *batch) add(operation, route string, value any) {
	b.Do = append(b.Do, object{operation: escapeRoute(route), "value": value})
}

func (b *batch) remove(route string) {
	b.Do = append(b.Do, object{"delete": escapeRoute(route)})
}

func escapeRoute(route string) string {
	return (&url.URL{Path: route}).EscapedPath()
}

func (b batch) preview() client.Write {
	return client.Write{Method: http.MethodPost, Path: "/v1/batch-preview", Body: b}
}

// send applies the batch. It retries for conflictWait if another host has one of its addresses, which the node reports with the
// remedy "takeOver". With retriesConflict, it does so after any other conflict too.
func (b batch) send(ctx context.Context, api *client.Manage) (client.Answer, error) {
	isVersioned := !slices.ContainsFunc(b.If, func(condition object) bool { return condition["version"] == nil })
	for end := time.Now().Add(conflictWait); ; client.Sleep(ctx, conflictPause) {
		answer, err := api.Write(ctx, client.Write{Method: http.MethodPost, Path: "/v1/batch", Body: b, IsVersioned: isVersioned})
		refused, isRefused := errors.AsType[*client.Refusal](err)
		if !isRefused || errors.Is(err, client.ErrUnknownOutcome) {
			return answer, err
		}
		remedy := refused.Details.Remedy
		mayResolve := remedy == "takeOver" || (b.retriesConflict && refused.Status == http.StatusConflict && adviceByRemedy[remedy] == "")
		if !mayResolve || time.Now().After(end) {
			refused.Message = refused.WithoutPosition()
			return answer, withAdvice(err, remedy)
		}
	}
}

// adviceByRemedy replaces the advice of a node, which refers to options of the API that the provider does not offer.
var adviceByRemedy = map[string]string{
	"takeData":     "Delete that data, or choose another name",
	"exposeTenant": "If you intend that, set the attribute expose, or grant the access once with metadctl and --expose",
	"takeOver":     "Release the address from its current owner first",
}

// withAdvice returns the refusal unchanged if the provider has no advice for the remedy.
func withAdvice(refused error, remedy string) error {
	if advice := adviceByRemedy[remedy]; advice != "" {
		return fmt.Errorf("%s. Nothing was written. %s", causeOf(refused), advice)
	}
	return refused
}
