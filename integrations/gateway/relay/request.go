package relay

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// This file validates a guest's request, and rewrites it for the nodes. The gateway's own headers identify the guest to a node.

const (
	gatewayPrefix   = "X-Metad-Gateway-"
	nicHeader       = gatewayPrefix + "Nic"
	segmentHeader   = gatewayPrefix + "Segment"
	addressHeader   = gatewayPrefix + "Address"
	vmHeader        = gatewayPrefix + "Vm"
	uuidHeader      = gatewayPrefix + "Uuid"
	nicsHeader      = gatewayPrefix + "Nics"
	tagsHeader      = gatewayPrefix + "Tags"
	reasonHeader    = gatewayPrefix + "Reason"
	reportHeader    = gatewayPrefix + "Vms"
	forwardedHeader = gatewayPrefix + "Forwarded"
	queryHeader     = gatewayPrefix + "Query"
	hostHeader      = gatewayPrefix + "Host"
	sinceHeader     = gatewayPrefix + "Since"
	drainingHeader  = gatewayPrefix + "Draining"

	// The Host of every request to a node. A guest that speaks HTTP/1.0 may send none, and the metadata API ignores the
	// value.
	authority = "169.254.169.254"

	maxNameBytes = 128
)

// request is ready to be sent to any node.
type request struct {
	method, target string
	header         http.Header
	body           []byte
	// A streaming body that is used instead of `body`, and is sent while the response arrives.
	endlessBody io.ReadCloser
	// isLongLived is set for the requests that a node holds open: long polls and streams. isLongPoll is set only for long polls.
	isLongLived, isLongPoll bool
	requested               requestedVersions
	// When a long poll times out. Zero if the request leaves the timeout to the node.
	waitsUntil time.Time
	// The timeout of a long poll that its guest offers to renew, or 0; see renewal.go.
	lease time.Duration
	// Whether the request is for the health check path, which nodes serve without reading their state.
	isHealthCheck bool
	// Whether the request may be sent to a second node, even if the first may have acted on it.
	isRetryable bool
	// When the gateway stops waiting for nodes. Zero means no deadline.
	deadline time.Time
}

// capTimeout shortens a time limit to what is left until the deadline.
func (r *request) capTimeout(limit time.Duration) time.Duration {
	if r.deadline.IsZero() {
		return limit
	}
	return min(limit, time.Until(r.deadline))
}

// within returns a copy of the request, whose deadline is at most `limit` from now.
func (r request) within(limit time.Duration) *request {
	r.deadline = time.Now().Add(r.capTimeout(limit))
	return &r
}

// withParameter returns a copy of the request with NAME=VALUE in its query. The parameter is placed first, so it overrides a
// guest's parameter of the same name.
func (r request) withParameter(parameter string) *request {
	path, query, _ := strings.Cut(r.target, "?")
	r.target = strings.TrimSuffix(path+"?"+parameter+"&"+query, "&")
	return &r
}

func (r *request) withTimeout(timeout time.Duration) *request {
	r = r.withParameter("timeout=" + strconv.FormatFloat(float64(max(timeout, 0).Milliseconds())/1000, 'f', -1, 64))
	r.waitsUntil = time.Now().Add(timeout)
	return r
}

func (r *request) isPastDeadline() bool {
	return !r.deadline.IsZero() && !time.Now().Before(r.deadline)
}

// readRequest reads the guest's entire request before it is forwarded, so that a slow guest ties up no resources on a node.
func readRequest(incoming *http.Request, nic NIC, facts *Facts) (*request, *refusal) {
	method, target := incoming.Method, incoming.RequestURI
	hasBody := method == http.MethodPost || method == http.MethodPut
	if !hasBody && method != http.MethodGet && method != http.MethodHead && method != http.MethodOptions {
		return nil, &badMethod
	}
	if incoming.URL.IsAbs() {
		target = incoming.URL.RequestURI()
	}
	if !strings.HasPrefix(target, "/") || strings.ContainsFunc(target, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return nil, &badTarget
	}
	r := newRequest(method, target)
	r.setNIC(nic)
	if source, err := netip.ParseAddrPort(incoming.RemoteAddr); err == nil {
		r.header.Set(addressHeader, source.Addr().WithZone("").Unmap().String())
	}
	// Nodes issue no token for a request that a proxy inside the guest has forwarded.
	if _, isForwarded := incoming.Header["X-Forwarded-For"]; isForwarded {
		r.header.Set(forwardedHeader, "1")
	}
	// The facts count towards the guest's limit. If they were cut to fit, a guest could choose which of them a node sees.
	headBytes, headers := len(target)+r.setFacts(nic, facts, bootSource(incoming) != ""), 0
	// http.Server has refused names and values with characters that HTTP forbids.
	for name, values := range incoming.Header {
		headers += len(values)
		if !isHopByHop(name) && !isIdentityHeader(name) && !harmsSharedConn(name) {
			r.header[name] = values
			for _, value := range values {
				headBytes += len(name) + len(value) + len(": \r\n")
			}
		}
	}
	// Over HTTP/2, a node reads only the first of these lines.
	if tags := r.header["If-None-Match"]; len(tags) > 1 {
		r.header.Set("If-None-Match", strings.Join(tags, ", "))
	}
	if headBytes > maxHeadBytes || headers > maxHeaders {
		return nil, &largeHead
	}
	body, refused := readBody(incoming)
	if refused != nil {
		return nil, refused
	}
	if hasBody {
		r.body = body
	}
	r.classify(incoming)
	return r, nil
}

// readBody reads the guest's body, up to maxBodyBytes. Trailers are not forwarded.
func readBody(incoming *http.Request) ([]byte, *refusal) {
	if incoming.ContentLength == 0 {
		return nil, nil
	}
	if incoming.ContentLength > maxBodyBytes {
		return nil, &largeBody
	}
	body, err := io.ReadAll(io.LimitReader(incoming.Body, maxBodyBytes+1))
	switch {
	case err != nil:
		return nil, &brokenBody
	case len(body) > maxBodyBytes:
		return nil, &largeBody
	}
	return body, nil
}

// classify notes whether a request is a long poll or a stream, and whether it may be repeated. Two kinds must not be repeated.
// A POST may already have been stored. A long poll without a version would silently miss a change between the two attempts.
func (r *request) classify(incoming *http.Request) {
	r.requested, r.isHealthCheck = readRequestedVersions(incoming), path.Clean(incoming.URL.Path) == "/favicon.ico"
	switch {
	case r.method != http.MethodGet && r.method != http.MethodHead:
		r.isRetryable = r.method != http.MethodPost
	case strings.Contains(strings.ToLower(strings.Join(incoming.Header["Accept"], ",")), "text/event-stream"):
		r.isLongLived = true
	case incoming.URL.RawQuery != "" && strings.EqualFold(incoming.URL.Query().Get("wait"), "true"):
		r.isLongLived, r.isLongPoll, r.isRetryable = true, true, r.requested.hasStart
		r.readTimeout(incoming)
	}
}

// A node may accept other timeout formats. The gateway forwards those without interpreting them.
var plainSeconds = regexp.MustCompile(`^\d{1,6}(?:\.\d{1,9})?$`)

func (r *request) readTimeout(incoming *http.Request) {
	if text := incoming.URL.Query().Get("timeout"); plainSeconds.MatchString(text) {
		timeout, _ := time.ParseDuration(text + "s")
		r.waitsUntil = time.Now().Add(timeout)
		if r.isRetryable && incoming.Header.Get(renewHeader) == "true" && timeout >= minLease && timeout <= maxLease {
			r.lease = timeout
		}
	}
}

// isHopByHop tells whether a header is hop-by-hop. It ignores the names in `Connection`, which would let a guest remove
// any header.
func isHopByHop(name string) bool {
	switch name {
	case "Connection", "Content-Length", "Expect", "Host", "Http2-Settings", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade", renewHeader:
		return true
	}
	return strings.HasPrefix(name, "Proxy-")
}

// isIdentityHeader tells whether a guest could use the header to pose as another machine. `name` must be in canonical form. It
// is true for every name with an underscore, because some servers read that as a hyphen, and the nodes use no such header.
func isIdentityHeader(name string) bool {
	return name == "Forwarded" || name == "X-Metad-Network" || name == "X-Tenant-Id" || name == "X-Real-Ip" ||
		strings.HasPrefix(name, gatewayPrefix) || strings.HasPrefix(name, "X-Forwarded-") ||
		strings.HasPrefix(name, "X-Instance-Id") || strings.Contains(name, "_")
}

// harmsSharedConn tells whether a header could harm other guests on the shared HTTP/2 connection. Priority would let a guest
// jump the queue, and HTTP/2 splits Cookie into any number of fields. The metadata API uses neither.
func harmsSharedConn(name string) bool {
	return name == "Priority" || name == "Cookie"
}

// statusRequest builds a query for the gateway's status on a node. The query includes the NIC and the report's digest, unless
// they are nil.
func statusRequest(nic *NIC, report *conditionReport) *request {
	r := newRequest(http.MethodGet, "/")
	r.header.Set(queryHeader, "status")
	if report != nil {
		r.header.Set(reportHeader, report.digest)
	}
	if nic != nil {
		r.setNIC(*nic)
	}
	return r
}

func newRequest(method, target string) *request {
	// The nil entry keeps Go from adding its own User-Agent.
	return &request{method: method, target: target, header: http.Header{"User-Agent": nil}, isRetryable: true}
}

func (r *request) setNIC(nic NIC) {
	r.header.Set(nicHeader, nic.header())
	if nic.Segment != "" {
		r.header.Set(segmentHeader, url.PathEscape(nic.Segment))
	}
	if nic.UUID != "" {
		r.header.Set(uuidHeader, url.PathEscape(nic.UUID))
	}
	if nic.VM != "" {
		r.header.Set(vmHeader, url.PathEscape(truncateName(nic.VM)))
	}
}

// outgoing returns the HTTP request for one attempt.
func (r *request) outgoing(ctx context.Context) *http.Request {
	// Go sends an opaque target unchanged, but would read a leading "//" as the start of a host name.
	target := &url.URL{Scheme: "http", Host: authority, Opaque: r.target}
	if strings.HasPrefix(r.target, "//") {
		target.Opaque = "//" + authority + r.target
	}
	outgoing := http.Request{Method: r.method, URL: target, Header: r.header, Body: r.endlessBody, ContentLength: int64(len(r.body))}
	if len(r.body) > 0 {
		outgoing.Body = io.NopCloser(bytes.NewReader(r.body))
	}
	return outgoing.WithContext(ctx)
}

// truncateName cuts a text, such as a VM's name, to the length that the nodes accept, and removes invalid UTF-8.
func truncateName(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxNameBytes)], "")
}

// header escapes the NIC's name for use in a header. A valid name is unchanged, and an invalid one can't inject a line break.
func (n NIC) header() string {
	return url.PathEscape(n.String())
}
