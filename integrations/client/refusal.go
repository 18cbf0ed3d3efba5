package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// ErrUnknownOutcome marks the failure of a write that the cluster may have applied.
var ErrUnknownOutcome = errors.New("the write may have been applied")

// Refusal is an error response of the manage port.
type Refusal struct {
	Status  int `json:"-"`
	Message string
	// Details is empty if the message has none, and if the node is of 0.4.0 or earlier.
	Details struct {
		// Cause is the message without its advice.
		Cause  string
		Remedy string
		// Position is the refused item of a batch.
		Position struct {
			List  string
			Index int
		}
	}
	isTransient bool
}

func (r *Refusal) Error() string {
	return r.Message
}

// WithoutPosition returns the message for a user who has not seen the batch.
func (r *Refusal) WithoutPosition() string {
	return strings.TrimPrefix(r.Message, fmt.Sprintf("%s[%d]: ", r.Details.Position.List, r.Details.Position.Index))
}

// HasStatus tells whether the error is a Refusal with this status.
func HasStatus(err error, status int) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && refusal.Status == status
}

func refusalOf(r response) *Refusal {
	refusal := &Refusal{Status: r.status}
	if json.Unmarshal(r.body, refusal) != nil || refusal.Message == "" {
		refusal.Message = r.refusal().Error()
	}
	switch r.status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusBadGateway,
		http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		refusal.isTransient = true
	case http.StatusConflict:
		refusal.isTransient = r.header.Get("Retry-After") != ""
	}
	return refusal
}

// wrongNode is an endpoint that must not be used.
type wrongNode string

func (w wrongNode) Error() string {
	return string(w)
}
