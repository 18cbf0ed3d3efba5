package client

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"
)

const maxRetryAfter = 30 * time.Second

// retryAfter returns the pause that the node has requested, or 0 for none. A node never sends a date.
func (r response) retryAfter() time.Duration {
	seconds, _ := strconv.ParseUint(r.header.Get("Retry-After"), 10, 16)
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}

// overload is a node's refusal of a request for which it has no capacity. It says nothing about the age of the node's data.
type overload struct {
	error
	retryAt time.Time
}

func isOverload(err error) bool {
	return errors.As(err, new(overload))
}

// overloads holds each node's last refusal of one watch. Other watches are not affected, because their reads may be small.
type overloads map[*node]overload

// send sends the request, unless the node's last Retry-After still applies. In that case it repeats the node's refusal.
func (o overloads) send(ctx context.Context, c *Client, node *node, r request) (response, error) {
	if last := o[node]; time.Now().Before(last.retryAt) {
		return response{}, last
	}
	answer, err := c.send(ctx, node, r)
	if err != nil || answer.status != http.StatusTooManyRequests && answer.header.Get("X-Metad-Error") != "overloaded" {
		return answer, err
	}
	o[node] = overload{answer.refusal(), time.Now().Add(answer.retryAfter())}
	return response{}, o[node]
}

// awaitAny returns when at least one of the nodes may get a request, or when the context ends.
func (o overloads) awaitAny(ctx context.Context, nodes []*node) {
	pause := maxRetryAfter
	for _, node := range nodes {
		pause = min(pause, time.Until(o[node].retryAt))
	}
	Sleep(ctx, pause)
}
