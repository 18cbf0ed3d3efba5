package client

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"time"
)

const (
	tokenHeader = "X-Metad-Token"
	// The longest lifetime that a node allows.
	tokenLifetime = 6 * time.Hour
	// How long to send requests without a token when the nodes give out none.
	tokenPause = 5 * time.Minute
	// The same for a client whose long polls a gateway keeps open. Asking more often would double its cost for the nodes.
	idleTokenPause = time.Hour
	maxTokenBytes  = 4096
)

var tokenPattern = regexp.MustCompile(`^[!-~]+$`)

// session is the outcome of the last request for a token.
type session struct {
	// Empty if the node gave out none.
	token   string
	renewAt time.Time
	// Whether the node has said that sessions are not set up.
	isOff bool
}

func (s *session) isDueFor(r request) bool {
	if s.isOff && r.isIdle {
		return time.Since(s.renewAt) > idleTokenPause-tokenPause
	}
	return time.Now().After(s.renewAt)
}

// send sends the request with a session token. It gets a token even while the nodes don't require one, because operators wait
// until all clients send tokens before they require them.
func (c *Client) send(ctx context.Context, node *node, r request) (response, error) {
	if last := c.session.Load(); last == nil || last.isDueFor(r) {
		if _, err := c.renew(ctx, node); err != nil {
			return response{}, err
		}
	}
	answer, err := c.exchange(ctx, node, c.withToken(r))
	// A node also ends a long poll with 401, when tokens become required or the key changes.
	if err != nil || answer.status != http.StatusUnauthorized {
		return answer, err
	}
	issued, err := c.renew(ctx, node)
	if err != nil {
		return response{}, err
	}
	if issued.token() == "" {
		return response{}, fmt.Errorf("cannot get a session token: %w", issued.refusal())
	}
	return c.exchange(ctx, node, c.withToken(r))
}

// renew requests a new session token. It fails only if the node does not respond. A refusal is normal if sessions are off, and
// behind OpenStack's metadata proxy.
func (c *Client) renew(ctx context.Context, node *node) (response, error) {
	header := http.Header{"X-Metad-Token-Ttl-Seconds": {strconv.Itoa(int(tokenLifetime.Seconds()))}}
	answer, err := c.exchange(ctx, node, request{method: http.MethodPut, path: "/latest/api/token", header: header})
	if err != nil {
		return response{}, err
	}
	next := session{token: answer.token(), renewAt: time.Now().Add(tokenLifetime * 9 / 10)}
	if next.token == "" {
		next.renewAt, next.isOff = time.Now().Add(tokenPause), answer.status == http.StatusMethodNotAllowed
	}
	c.session.Store(&next)
	return answer, nil
}

func (c *Client) withToken(r request) request {
	if token := c.session.Load().token; token != "" {
		r.header = r.header.Clone()
		r.header.Set(tokenHeader, token)
	}
	return r
}

// token returns the session token in the response, or "" if there is none.
func (r response) token() string {
	if r.status != http.StatusOK || len(r.body) > maxTokenBytes || !tokenPattern.Match(r.body) {
		return ""
	}
	return string(r.body)
}
