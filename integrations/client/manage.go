package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// Longer than a node waits for a leader and then for a commit.
	minAttemptTimeout = 10 * time.Second
	maxAttemptTimeout = 5 * time.Minute
	// How long expectOneCluster waits for the nodes. An unresponsive node delays the first write by this time.
	compareTimeout = 1500 * time.Millisecond
)

var (
	dotName   = regexp.MustCompile(`(^|/)\.\.?(/|$)`)
	anyQuery  = regexp.MustCompile(`\?[\w&-]+=`)
	treePath  = regexp.MustCompile(`^/v1/(data|mapping)/`)
	treeQuery = regexp.MustCompile(`\?(.*&)?(subs|network|version|limit|cursor|wait|consistency|min_version|max_lag|pretty|hidden)=`)
	// Matches the releases before 0.11.0, the first of which report none.
	unsupportedRelease = regexp.MustCompile(`^(0\.(\d|10)\.|$)`)
)

// hasQuery reports whether a path seems to have a query. Its "?" would be sent as a part of a name, so a read would find nothing,
// and a DELETE would succeed without deleting anything. Names in a tree can be any text, so only a tree's parameters count there.
func hasQuery(path string) bool {
	if treePath.MatchString(path) {
		return treeQuery.MatchString(path)
	}
	return anyQuery.MatchString(path)
}

// ManageOptions configures a Manage. Only Nodes is required.
type ManageOptions struct {
	Options
	Token string
	// Author is the name that the history records for writes without a credential.
	Author string
	// Timeout limits a call with all its attempts. Default 30 s. Here AttemptTimeout defaults to half of Timeout, but
	// at most 5 min. With a single node, that default is at least 10 s.
	Timeout time.Duration
}

// Manage sends requests to the manage ports of one cluster. It stays with a node until that fails or hangs. It is
// safe for concurrent use.
type Manage struct {
	client  *Client
	header  http.Header
	timeout time.Duration
	current atomic.Pointer[node]
	cluster atomic.Pointer[string]
	// Whether `expectOneCluster` has passed.
	isOneCluster atomic.Bool
}

// Write is a request that changes the state.
type Write struct {
	// Path is not escaped.
	Method, Path string
	// Query has the parameters. If it is nil, a Path that seems to have a query is refused. For such a name, pass an empty Query.
	Query url.Values
	// Body is sent as JSON, unless it is nil. Its strings must be valid UTF-8.
	Body any
	// IfAbsent requires that the path is missing.
	IfAbsent bool
	// IfVersion requires that the path exists, and is unchanged since this version. 0 requires nothing.
	IfVersion uint64
	// IsVersioned says that the body has conditions, and that each of them requires a version. A 412 then proves that the
	// write was not applied.
	IsVersioned bool
	// IfLease requires that this lease is still held. Otherwise the write fails with ErrLeaseLost.
	IfLease *Lease
	// Lease is like IfLease, and the values that the write sets are deleted when the lease ends.
	Lease *Lease
	// key is the idempotency key. By default, each call has a new one.
	key          string
	staysInQueue bool
}

// Answer is the result of a call.
type Answer struct {
	// Found is false if a read has found nothing at its path.
	Found    bool
	Version  uint64
	Body     []byte
	Warnings []string
}

// NewManage checks the options. It sends no request.
func NewManage(options ManageOptions) (*Manage, error) {
	if options.Timeout == 0 {
		options.Timeout = 30 * time.Second
	}
	if options.AttemptTimeout == 0 {
		options.AttemptTimeout = min(max(options.Timeout/2, minAttemptTimeout), maxAttemptTimeout)
		if len(options.Nodes) > 1 {
			// A node may respond to its probes, but not the request. Leave time to try the next node.
			options.AttemptTimeout = min(options.AttemptTimeout, options.Timeout/2)
		}
	}
	client, err := New(options.Options)
	if err != nil {
		return nil, err
	}
	client.transport.MaxIdleConnsPerHost = 32
	header := http.Header{"Accept": {"application/json"}}
	if options.Token != "" {
		header.Set("Authorization", "Bearer "+options.Token)
	}
	if options.Author != "" {
		header.Set("X-Metad-Author", options.Author)
	}
	return &Manage{client: client, header: header, timeout: options.Timeout}, nil
}

// Read gets a path. It is linearizable: it sees every write that was confirmed before the call.
func (m *Manage) Read(ctx context.Context, path string) (Answer, error) {
	return m.Query(ctx, path, nil)
}

// Query is a Read with parameters. They work like Write.Query.
func (m *Manage) Query(ctx context.Context, path string, query url.Values) (Answer, error) {
	return m.call(ctx, request{method: http.MethodGet, path: path, query: query, header: m.header}, false)
}

// Write sends all its attempts with one idempotency key, so the cluster applies at most one of them. If it fails, nothing was
// changed, unless the error is ErrUnknownOutcome.
func (m *Manage) Write(ctx context.Context, write Write) (Answer, error) {
	if dotName.MatchString(write.Path) {
		return Answer{}, fmt.Errorf(`the path %q has "." or ".." as a name; specify the path directly`, write.Path)
	}
	// A node would refuse the path, but building the URL removes the empty name.
	if strings.Contains(write.Path, "//") {
		return Answer{}, fmt.Errorf(`the path %q has "//", as if a variable were empty; add the missing name, or remove one slash`, write.Path)
	}
	r := request{method: write.Method, path: write.Path, query: write.Query, header: m.header.Clone()}
	r.header.Set("Idempotency-Key", cmp.Or(write.key, rand.Text()))
	if write.staysInQueue {
		r.header.Set("X-Metad-Queue", "stay")
	}
	if write.IfAbsent {
		r.header.Set("If-None-Match", "*")
	}
	if write.IfVersion != 0 {
		r.header.Set("If-Match", fmt.Sprintf(`"%d.json"`, write.IfVersion))
	}
	if write.IfLease != nil {
		r.header.Set("X-Metad-If-Lease", write.IfLease.ID)
	}
	if write.Lease != nil {
		r.header.Set("X-Metad-Lease", write.Lease.ID)
	}
	if write.Body != nil {
		// json.Marshal would replace each invalid byte of a string with U+FFFD.
		body, err := jsonv2.Marshal(write.Body, json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false))
		if err != nil {
			// The library does not export its error for invalid UTF-8, but json.Marshal fails for every other cause.
			if _, other := json.Marshal(write.Body); other != nil {
				return Answer{}, fmt.Errorf("nothing was sent, because the body cannot be encoded as JSON: %w", other)
			}
			return Answer{}, fmt.Errorf("nothing was sent, because the body cannot be encoded as JSON (%w); encode binary data as text, for example with base64", err)
		}
		r.body = body
		r.header.Set("Content-Type", "application/json")
	}
	if err := m.expectOneCluster(ctx); err != nil {
		return Answer{}, err
	}
	return m.call(ctx, r, write.IsVersioned || write.IfVersion != 0)
}

func (m *Manage) call(ctx context.Context, r request, isVersioned bool) (Answer, error) {
	if r.query == nil && hasQuery(r.path) {
		return Answer{}, fmt.Errorf("the path %q has a query string; pass the parameters in Write.Query or to Manage.Query, or pass empty url.Values if the question mark is part of a name", r.path)
	}
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	lastFailure := map[*node]error{}
	// The last failure of each node, or nil.
	var failures []error
	mayBeApplied := false
	fail := func(err error) (Answer, error) {
		// A node checks the idempotency key before the conditions, so a 412 means that no earlier attempt has been applied
		// yet. With a condition on a version, none ever will be. But a condition "absent" can become true again, and a slow
		// node may then still apply an earlier attempt. A lost lease stays lost.
		if mayBeApplied && !errors.Is(err, ErrLeaseLost) && !(isVersioned && HasStatus(err, http.StatusPreconditionFailed)) {
			err = fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
		}
		return Answer{}, err
	}
	var replacement *node
	node := m.current.Load()
	for tried := 1; ctx.Err() == nil; tried++ {
		nodes := m.client.nodes.resolve(ctx)
		if !slices.Contains(nodes, node) {
			node = nodes[0]
		}
		answer, isInDoubt, err := m.try(ctx, node, node == replacement, r)
		mayBeApplied = mayBeApplied || isInDoubt
		if m.isUninformedDenial(ctx, node, err) {
			err = uninformedDenial{err}
		}
		if err == nil || !isTransient(err) {
			m.current.Store(node)
			if err != nil {
				return fail(err)
			}
			return answer, nil
		}
		if ctx.Err() == nil || lastFailure[node] == nil {
			lastFailure[node] = fmt.Errorf("%s: %w", node.labelled(node.Host), err)
		}
		failures = nil
		for _, one := range nodes {
			failures = append(failures, lastFailure[one])
		}
		if areAllUntrusted(failures) {
			return fail(errors.Join(failures...))
		}
		if denial := commonDenial(failures); denial != nil {
			return fail(denial)
		}
		node = nodes[(slices.Index(nodes, node)+1)%len(nodes)]
		if left, ok := errors.AsType[replacedNode](err); ok {
			node, replacement = left.replacement, left.replacement
		} else if tried%len(nodes) == 0 {
			Sleep(ctx, max(m.client.options.Backoff.After(tried/len(nodes)), shortestRetryAfter(failures)))
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return fail(ctx.Err())
	}
	// A series of short calls, such as the renewals of a lease, must not stay with a node that hangs.
	m.current.Store(node)
	return fail(fmt.Errorf("%w within %s:\n%w", errOutage, m.timeout, errors.Join(failures...)))
}

// try sends the request to one node. It also tells whether a failed write may have been applied.
func (m *Manage) try(ctx context.Context, node *node, isReplacement bool, r request) (answer Answer, isInDoubt bool, err error) {
	ctx, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	if len(m.client.nodes.known()) > 1 {
		r.maxPause = m.patience()
		if isReplacement {
			r.maxPause *= replacementFactor
		}
		go m.watchNode(ctx, node, r.maxPause, leave)
	}
	if err = m.admit(ctx, node, r.maxPause); err == nil {
		var connections atomic.Int32
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connections.Add(1) }}
		answer, err = m.attempt(httptrace.WithClientTrace(ctx, trace), node, r)
		isInDoubt = r.method != http.MethodGet && leavesDoubt(err, connections.Load())
	}
	if left, ok := errors.AsType[replacedNode](context.Cause(ctx)); ok && err != nil && isTransient(err) {
		err = left
	}
	return answer, isInDoubt, err
}

func (m *Manage) attempt(ctx context.Context, node *node, r request) (Answer, error) {
	reply, err := m.client.exchange(ctx, node, r)
	if err != nil {
		return Answer{}, err
	}
	version, err := strconv.ParseUint(reply.header.Get("X-Metad-Version"), 10, 64)
	switch {
	// The 404 of a proxy has no version, and does not mean that the path is missing.
	case err == nil && reply.status == http.StatusNotFound && r.method == http.MethodGet:
		return Answer{Version: version}, nil
	case reply.status != http.StatusOK:
		return Answer{}, refusalOf(reply)
	case err != nil:
		return Answer{}, errors.New("the response came without X-Metad-Version; a proxy generated the response or removed the header")
	}
	answer := Answer{Found: true, Version: version, Body: reply.body}
	if text := reply.header.Get("X-Metad-Warning"); text != "" && json.Unmarshal([]byte(text), &answer.Warnings) != nil {
		answer.Warnings = []string{text}
	}
	return answer, nil
}

// admit checks, before a node's first request, that it is a manage port of the right cluster and of a supported release. At a
// metadata port everything would look deleted, and a node of another cluster would apply a repeated write again. A credential
// without the scope `metrics` can't see the node's status, so a 403 passes.
func (m *Manage) admit(ctx context.Context, node *node, maxPause time.Duration) error {
	if node.isAdmitted.Load() {
		return nil
	}
	reply, err := m.client.exchange(ctx, node, request{method: http.MethodGet, path: "/v1/cluster/status", header: m.header, maxPause: maxPause})
	if err != nil {
		return err
	}
	var status struct {
		Ok struct{ Cluster, Release string }
	}
	switch {
	case reply.status == http.StatusForbidden:
	case reply.status != http.StatusOK && reply.status != http.StatusNotFound:
		return refusalOf(reply)
	case reply.status == http.StatusNotFound || json.Unmarshal(reply.body, &status) != nil:
		return wrongNode(fmt.Sprintf("%s is not a manage port; by default that is port 9611", node.Host))
	case unsupportedRelease.MatchString(status.Ok.Release):
		return wrongNode(fmt.Sprintf("%s: %v", node.Host, errTooOld))
	case status.Ok.Cluster == "":
		return errors.New("the node has not joined a cluster yet")
	default:
		m.cluster.CompareAndSwap(nil, &status.Ok.Cluster)
		if known := *m.cluster.Load(); known != status.Ok.Cluster {
			return otherCluster{wrongNode(fmt.Sprintf("%s is in the cluster %q, but another endpoint is in %q; list the nodes of one cluster",
				node.labelled(node.Host), status.Ok.Cluster, known))}
		}
	}
	node.isAdmitted.Store(true)
	return nil
}

// expectOneCluster fails if the nodes that respond quickly belong to different clusters. A write would reach only one of those.
func (m *Manage) expectOneCluster(ctx context.Context) error {
	nodes := m.client.nodes.resolve(ctx)
	if len(nodes) == 1 || m.isOneCluster.Load() {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, min(compareTimeout, m.patience()))
	defer cancel()
	results := make(chan error, len(nodes))
	for _, node := range nodes {
		go func() { results <- m.admit(limited, node, 0) }()
	}
	for range nodes {
		if other, ok := errors.AsType[otherCluster](<-results); ok {
			return other
		}
	}
	m.isOneCluster.Store(ctx.Err() == nil)
	return nil
}

// commonDenial returns a 401 or 403 only if every node has given one. A node that has not responded may still know the
// credential.
func commonDenial(failures []error) (denial error) {
	for _, err := range failures {
		uninformed, ok := errors.AsType[uninformedDenial](err)
		if !ok {
			return nil
		}
		denial = uninformed.denial
	}
	return denial
}

// isTransient tells whether another node, or a later attempt, may succeed.
func isTransient(err error) bool {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.isTransient
	}
	_, isWrong := errors.AsType[wrongNode](err)
	_, isOther := errors.AsType[otherCluster](err)
	return !isWrong && !isOther
}

// leavesDoubt tells whether a failed write may have been applied. A node's refusal is trusted only if one connection was used:
// the transport silently repeats a request if a reused connection breaks, and `err` covers only the last try.
func leavesDoubt(err error, connections int32) bool {
	if refusal, ok := errors.AsType[*Refusal](err); ok && connections == 1 {
		return refusal.Status >= 500 && refusal.Status != http.StatusServiceUnavailable && refusal.Status != http.StatusInsufficientStorage
	}
	return connections > 0
}

func areAllUntrusted(failures []error) bool {
	for _, err := range failures {
		if _, ok := errors.AsType[*tls.CertificateVerificationError](err); !ok {
			return false
		}
	}
	return true
}
