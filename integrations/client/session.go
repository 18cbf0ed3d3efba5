package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
)

const (
	tokenHeader = "X-Metad-Token"
	// The longest lifetime that a node allows.
	tokenSeconds  = "21600"
	maxTokenBytes = 4096
)

var tokenPattern = regexp.MustCompile(`^[!-~]+$`)

// send adds the session token, and gets a new one after a 401. That also renews it: a node ends a long poll with 401
// when its token expires.
func (c *Client) send(ctx context.Context, node *url.URL, r request) (response, error) {
	if token := c.token.Load(); token != nil {
		r.header.Set(tokenHeader, *token)
	}
	answer, err := c.exchange(ctx, node, r)
	if err != nil || answer.status != http.StatusUnauthorized {
		return answer, err
	}
	token, err := c.fetchToken(ctx, node)
	if err != nil {
		return response{}, fmt.Errorf("cannot get a session token: %w", err)
	}
	c.token.Store(&token)
	r.header = r.header.Clone()
	r.header.Set(tokenHeader, token)
	return c.exchange(ctx, node, r)
}

func (c *Client) fetchToken(ctx context.Context, node *url.URL) (string, error) {
	header := http.Header{"X-Metad-Token-Ttl-Seconds": {tokenSeconds}}
	answer, err := c.exchange(ctx, node, request{method: http.MethodPut, path: "/latest/api/token", header: header})
	switch {
	case err != nil:
		return "", err
	case answer.status != http.StatusOK:
		return "", answer.refusal()
	case len(answer.body) > maxTokenBytes || !tokenPattern.Match(answer.body):
		return "", errors.New("the answer is not a token")
	}
	return string(answer.body), nil
}
