package relay

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	gatewayPrefix   = "X-Metad-Gateway-"
	nicHeader       = gatewayPrefix + "Nic"
	addressHeader   = gatewayPrefix + "Address"
	vmHeader        = gatewayPrefix + "Vm"
	uuidHeader      = gatewayPrefix + "Uuid"
	reportHeader    = gatewayPrefix + "Vms"
	forwardedHeader = gatewayPrefix + "Forwarded"
	queryHeader     = gatewayPrefix + "Query"
	hostHeader      = gatewayPrefix + "Host"
	drainingHeader  = gatewayPrefix + "Draining"

	// HTTP/1.0 has no Host header, and the metadata API ignores its value.
	authority = "169.254.169.254"

	maxVMBytes = 128
)

// request is ready to be sent to any node.
type request struct {
	method, target string
	header         http.Header
	body           []byte
	// A long poll or a stream.
	isHeld bool
	// Whether a second node may get it although the first may have acted on it.
	isRepeatable bool
	// No node is waited for beyond this time, unless it is zero.
	deadline time.Time
}

// within shortens a time limit to what is left until the deadline.
func (r *request) within(limit time.Duration) time.Duration {
	if r.deadline.IsZero() {
		return limit
	}
	return min(limit, time.Until(r.deadline))
}

func (r *request) isLate() bool {
	return !r.deadline.IsZero() && !time.Now().Before(r.deadline)
}

// readRequest reads the guest's whole request, so that a slow guest holds nothing at a node.
func readRequest(incoming *http.Request, nic NIC) (*request, *refusal) {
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
	// Nodes give no token to a request that a proxy in the guest has passed on.
	if _, isForwarded := incoming.Header["X-Forwarded-For"]; isForwarded {
		r.header.Set(forwardedHeader, "1")
	}
	headBytes, headers := len(target), 0
	// http.Server has refused names and values with characters that HTTP forbids.
	for name, values := range incoming.Header {
		headers += len(values)
		if !concernsOneHop(name) && !namesSender(name) && !affectsSharing(name) {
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
	r.isHeld, r.isRepeatable = classify(incoming)
	return r, nil
}

// readBody leaves trailers behind.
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

// classify finds the two kinds of request that must not be repeated. A POST may have been stored. A long poll that names
// no version would miss a change between its two attempts, and its client would never know.
func classify(incoming *http.Request) (isHeld, isRepeatable bool) {
	if incoming.Method != http.MethodGet && incoming.Method != http.MethodHead {
		return false, incoming.Method != http.MethodPost
	}
	if strings.Contains(strings.ToLower(strings.Join(incoming.Header["Accept"], ",")), "text/event-stream") {
		return true, true
	}
	if incoming.URL.RawQuery == "" {
		return false, true
	}
	query := incoming.URL.Query()
	if !strings.EqualFold(query.Get("wait"), "true") {
		return false, true
	}
	_, err := strconv.ParseUint(query.Get("prev_version"), 10, 64)
	return true, err == nil || strings.Contains(incoming.Header.Get("If-None-Match"), `"`)
}

// concernsOneHop is a fixed list. Names in `Connection` don't count: they would let a guest remove any header.
func concernsOneHop(name string) bool {
	switch name {
	case "Connection", "Content-Length", "Expect", "Host", "Http2-Settings", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade":
		return true
	}
	return strings.HasPrefix(name, "Proxy-")
}

// namesSender takes a canonical name. Some servers read an underscore as a hyphen, and nodes know no name with one.
func namesSender(name string) bool {
	return name == "Forwarded" || name == "X-Metad-Network" || name == "X-Tenant-Id" || name == "X-Real-Ip" ||
		strings.HasPrefix(name, gatewayPrefix) || strings.HasPrefix(name, "X-Forwarded-") ||
		strings.HasPrefix(name, "X-Instance-Id") || strings.Contains(name, "_")
}

// affectsSharing names the headers that HTTP/2 acts on, and the metadata API ignores. With one, a guest could go before
// the others. The other is split into any number of fields.
func affectsSharing(name string) bool {
	return name == "Priority" || name == "Cookie"
}

// statusRequest asks a node about the gateway itself, and about a NIC and a report unless they are nil.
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
	// Without that entry, Go would name itself.
	return &request{method: method, target: target, header: http.Header{"User-Agent": nil}, isRepeatable: true}
}

func (r *request) setNIC(nic NIC) {
	r.header.Set(nicHeader, nic.header())
	if nic.UUID != "" {
		r.header.Set(uuidHeader, url.PathEscape(nic.UUID))
	}
	if nic.VM != "" {
		r.header.Set(vmHeader, url.PathEscape(shortened(nic.VM)))
	}
}

// outgoing returns the request for one try.
func (r *request) outgoing(ctx context.Context) *http.Request {
	// Go sends an opaque target as it is, but would take one with two slashes for a host.
	target := &url.URL{Scheme: "http", Host: authority, Opaque: r.target}
	if strings.HasPrefix(r.target, "//") {
		target.Opaque = "//" + authority + r.target
	}
	outgoing := http.Request{Method: r.method, URL: target, Header: r.header, ContentLength: int64(len(r.body))}
	if len(r.body) > 0 {
		outgoing.Body = io.NopCloser(bytes.NewReader(r.body))
	}
	return outgoing.WithContext(ctx)
}

// shortened makes a text of the hypervisor's users acceptable to the nodes.
func shortened(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxVMBytes)], "")
}

// header leaves a valid NIC unchanged. No other can end the line.
func (n NIC) header() string {
	return url.PathEscape(n.String())
}
