package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

const maxQuotedBytes = 200

// State is the content of a path at a version.
type State struct {
	Version uint64
	// Value is a string or a Tree. It is nil if the path is missing, or hidden from this client.
	Value any
	// Stale is set if no current node has responded. The state may then miss writes.
	Stale  bool
	Access Access
}

// Access tells where the guest's mapping and rules (its grant) come from, at the version of a state.
type Access string

const (
	// AccessOwn is the guest's own grant, such as that of its registered host.
	AccessOwn Access = "own"
	// AccessRange is the grant of a range. The guest has no host.
	AccessRange Access = "range"
	// AccessForbidden is a grant whose rules forbid everything that its mapping leads to.
	AccessForbidden Access = "forbidden"
	// AccessNone is no grant at all.
	AccessNone Access = "none"
)

// errHandover means that the node has ended an open request because the guest's address got another owner. The response has no
// state.
var errHandover = errors.New("this machine's address was reassigned while the request was open")

var errTooOld = errors.New("the node runs a release before 0.11.0, which this program does not support; upgrade the cluster to 0.11.0 or later first")

// Every node would tell this guest to wait for its registration, so the client tries no other node.
var errUnregistered = errors.New("this machine is not registered yet")

// Tree is a branch of the metadata. Each member is a string or a Tree.
type Tree = map[string]any

// state parses the response, and applies a patch to `base`. It requires a version, because a 404 without one may come from a
// proxy, and does not mean that the path is missing.
func (r response) state(base snapshot) (snapshot, error) {
	if r.header.Get("X-Metad-Unregistered") != "" {
		return snapshot{}, errUnregistered
	}
	if r.status != http.StatusOK && r.status != http.StatusNotFound {
		return snapshot{}, r.refusal()
	}
	isJSON := strings.HasPrefix(r.header.Get("Content-Type"), "application/json")
	hasVersion := r.header.Get("X-Metad-Version") != ""
	switch {
	case hasVersion && r.header.Get("X-Metad-Envelope") == "":
		return snapshot{}, errTooOld
	case isJSON:
		return r.envelopedState(base)
	}
	return snapshot{}, fmt.Errorf("the response has status %d but no version; a proxy probably generated the response", r.status)
}

// envelopedState reads an envelope: a JSON body with the version beside the value, for proxies that drop response headers.
func (r response) envelopedState(base snapshot) (snapshot, error) {
	var envelope struct {
		Version *uint64
		Stale   *bool
		Value   any
		Access  Access
		Cursor  string
		Base    string
		Patch   Tree
	}
	err := json.Unmarshal(r.body, &envelope)
	if err == nil && envelope.Patch != nil {
		if _, isTree := base.Value.(Tree); !isTree || base.cursor == "" || envelope.Base != base.cursor {
			return snapshot{}, errors.New("the response has a patch for another base than the client's copy")
		}
		if !isValue(envelope.Patch, true) {
			return snapshot{}, errNoValue
		}
		envelope.Value = merged(base.Value, envelope.Patch)
	}
	isMissing := r.status == http.StatusNotFound
	if err != nil || envelope.Version == nil || envelope.Stale == nil || isMissing != (envelope.Value == nil) {
		return snapshot{}, fmt.Errorf("the response has status %d, but the body is not the expected JSON envelope with a version and a value", r.status)
	}
	if !isMissing && envelope.Patch == nil && !isValue(envelope.Value, false) {
		return snapshot{}, errNoValue
	}
	state := State{Version: *envelope.Version, Value: envelope.Value, Stale: *envelope.Stale}
	switch envelope.Access {
	case AccessOwn, AccessRange, AccessForbidden, AccessNone:
		state.Access = envelope.Access
	case "changed":
		return snapshot{}, errHandover
	case "":
		return snapshot{}, errTooOld
	default:
		return snapshot{}, fmt.Errorf("the node reports the unknown access %q; upgrade this program to the node's release", envelope.Access)
	}
	return snapshot{state, envelope.Cursor}, nil
}

var errNoValue = errors.New("the response has a value that is neither a string nor nested objects of strings")

// isValue checks a value, or a patch, in which null removes a name.
func isValue(value any, isPatch bool) bool {
	tree, isTree := value.(Tree)
	for _, member := range tree {
		if !isValue(member, isPatch) {
			return false
		}
	}
	_, isText := value.(string)
	return isTree || isText || isPatch && value == nil
}

func (r response) refusal() error {
	return fmt.Errorf("responded with status %d: %q", r.status, bytes.TrimSpace(r.body[:min(len(r.body), maxQuotedBytes)]))
}
