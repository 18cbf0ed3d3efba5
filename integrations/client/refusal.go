package client

import (
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"time"
)

// ErrUnknownOutcome marks the failure of a write that the cluster may have applied.
var ErrUnknownOutcome = errors.New("the write may have been applied")

// errOutage marks a call that has run out of time.
var errOutage = errors.New("no node has served the request")

var itemPrefix = regexp.MustCompile(`^(if|do)\[\d+\]: `)

// Refusal is an error response of the manage port.
type Refusal struct {
	Status  int `json:"-"`
	Message string
	// Details is empty if the node sends none.
	Details struct {
		// Cause is the message without its advice.
		Cause  string
		Remedy string
	}
	isTransient bool
	// retryAfter is the pause that the node has requested.
	retryAfter time.Duration
}

func (r *Refusal) Error() string {
	return r.Message
}

// Is makes the refusal of a lost lease match ErrLeaseLost.
func (r *Refusal) Is(target error) bool {
	return target == ErrLeaseLost && r.Details.Remedy == "acquireLease"
}

// WithoutPosition returns the message without a prefix such as "do[2]: ", for a user who has not seen the batch.
func (r *Refusal) WithoutPosition() string {
	return itemPrefix.ReplaceAllString(r.Message, "")
}

// HasStatus tells whether the error is a Refusal with this status.
func HasStatus(err error, status int) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && refusal.Status == status
}

func refusalOf(r response) *Refusal {
	refusal := &Refusal{Status: r.status, retryAfter: r.retryAfter()}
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

// shortestRetryAfter returns the shortest pause that a node has requested, or 0 if none has.
func shortestRetryAfter(failures []error) time.Duration {
	var shortest time.Duration
	for _, failure := range failures {
		if refusal, ok := errors.AsType[*Refusal](failure); ok && refusal.retryAfter > 0 && (shortest == 0 || refusal.retryAfter < shortest) {
			shortest = refusal.retryAfter
		}
	}
	return shortest
}

// wrongNode is an endpoint that must not be used.
type wrongNode string

func (w wrongNode) Error() string {
	return string(w)
}

// otherCluster is an endpoint in another cluster than the first one that has responded.
type otherCluster struct{ wrongNode }
