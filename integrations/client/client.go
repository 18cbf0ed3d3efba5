// Package client reads and watches the metadata port of a metad cluster, and sends requests to its manage port.
package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"metad/integrations/internal/lookup"
)

const (
	connectTimeout = 3 * time.Second
	maxHeaderBytes = 64 << 10
	// The largest response of a node, and space for the JSON envelope around it (see envelopedState).
	maxAnswerBytes = 64<<20 + 1<<10
)

// Options configures a Client. Only Nodes is required.
type Options struct {
	// Nodes are http or https URLs. A path in a URL prefixes every request. A DNS name stands for all its addresses.
	Nodes []string
	TLS   *tls.Config
	// Log gets the failures that the client recovers from.
	Log *slog.Logger
	// AttemptTimeout limits one request to one node. The duration of a long poll is added. Default 8 s.
	AttemptTimeout time.Duration
	// Wait is the duration of a long poll. Default 20 s, because OpenStack's metadata proxy (Neutron) cuts a request after 32 s.
	Wait time.Duration
	// Backoff is the pause after failures. Default from 200 ms to 5 s.
	Backoff Backoff
	// SharedValues lets the values of a watch share their unchanged branches, which saves a copy of the whole value for each
	// change. The caller must then not modify them.
	SharedValues bool
}

// Client reads from the metadata ports of one cluster. It is safe for concurrent use.
type Client struct {
	options   Options
	nodes     *nodeList
	transport *http.Transport
	session   atomic.Pointer[session]
	// If true, any request may open the connection that the next token is sent on.
	hasSentToken atomic.Bool
}

// New checks the options. It sends no request.
func New(options Options) (*Client, error) {
	if len(options.Nodes) == 0 {
		return nil, errors.New("at least one node URL is required")
	}
	nodes := &nodeList{expanded: map[*node][]*node{}}
	// A bare transport follows no redirect, and takes no proxy from the environment.
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return nodes.names.Dial(ctx, &net.Dialer{Timeout: connectTimeout}, address)
		},
		TLSClientConfig:        options.TLS,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHeaderBytes,
		IdleConnTimeout:        time.Minute,
	}
	for _, text := range options.Nodes {
		parsed, err := url.Parse(text)
		if err != nil || parsed.Hostname() == "" || parsed.User != nil || parsed.RawQuery != "" ||
			(parsed.Scheme != "http" && parsed.Scheme != "https") {
			return nil, fmt.Errorf("node %q is not valid; pass a URL like http://10.0.0.1:80", text)
		}
		nodes.endpoints = append(nodes.endpoints, &node{URL: parsed, transport: transport, rank: rand.Float64()})
	}
	return &Client{options: withDefaults(options), nodes: nodes, transport: transport}, nil
}

func withDefaults(options Options) Options {
	if options.Log == nil {
		options.Log = slog.New(slog.DiscardHandler)
	}
	if options.AttemptTimeout == 0 {
		options.AttemptTimeout = 8 * time.Second
	}
	if options.Wait == 0 {
		options.Wait = 20 * time.Second
	}
	if options.Backoff == (Backoff{}) {
		options.Backoff = Backoff{First: 200 * time.Millisecond, Max: 5 * time.Second}
	}
	return options
}

// Close closes the idle connections.
func (c *Client) Close() {
	c.transport.CloseIdleConnections()
	for _, node := range c.nodes.known() {
		node.transport.CloseIdleConnections()
	}
}

type request struct {
	method string
	path   string
	query  url.Values
	header http.Header
	body   []byte
	// How long the node may hold the request.
	hold time.Duration
	// Whether it is a long poll that a gateway will keep open.
	isIdle bool
	// The longest pause within the body of the response. 0 allows any.
	maxPause time.Duration
}

type response struct {
	status int
	header http.Header
	body   []byte
}

func (c *Client) exchange(ctx context.Context, node *node, r request) (response, error) {
	limit := r.hold + c.options.AttemptTimeout
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no response within %s", limit))
	defer cancel()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if r.header.Get("Authorization") != "" || r.header.Get(tokenHeader) != "" {
		c.hasSentToken.Store(true)
	}
	if node.Scheme == "http" && c.hasSentToken.Load() {
		ctx = lookup.NeedFreshAddress(ctx)
	}
	if node.address.IsValid() {
		ctx = lookup.WithAddress(ctx, node.address)
	}
	target := node.JoinPath((&url.URL{Path: r.path}).EscapedPath())
	target.RawQuery = r.query.Encode()
	outgoing, err := http.NewRequestWithContext(ctx, r.method, target.String(), bytes.NewReader(r.body))
	if err != nil {
		return response{}, err
	}
	outgoing.Header = r.header
	incoming, err := node.transport.RoundTrip(outgoing)
	if err != nil {
		return response{}, ExplainExpiry(err)
	}
	defer incoming.Body.Close()
	var source io.Reader = incoming.Body
	if r.maxPause > 0 {
		timer := time.AfterFunc(r.maxPause, func() { abort(fmt.Errorf("the response body stalled for %s", r.maxPause)) })
		defer timer.Stop()
		source = notifyingReader{source, func() { timer.Reset(r.maxPause) }}
	}
	body, err := io.ReadAll(io.LimitReader(source, maxAnswerBytes+1))
	if err != nil {
		return response{}, err
	}
	if len(body) > maxAnswerBytes {
		return response{}, fmt.Errorf("the response is larger than %d MiB", maxAnswerBytes>>20)
	}
	return response{incoming.StatusCode, incoming.Header, body}, nil
}

type notifyingReader struct {
	io.Reader
	onRead func()
}

func (n notifyingReader) Read(buffer []byte) (int, error) {
	defer n.onRead()
	return n.Reader.Read(buffer)
}
