package relay

import (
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

	maxVMBytes = 128
)

// request is ready to be sent to any node.
type request struct {
	method string
	// The head and the body.
	wire []byte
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
	// To a dialer, zero means no limit.
	return max(min(limit, time.Until(r.deadline)), time.Nanosecond)
}

func (r *request) isLate() bool {
	return !r.deadline.IsZero() && !time.Now().Before(r.deadline)
}

// readRequest reads the guest's whole request, so that a slow guest takes no connection of a node, and writes it anew.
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
	wire := appendNIC(beginHead(method, target), nic)
	if source, err := netip.ParseAddrPort(incoming.RemoteAddr); err == nil {
		wire = appendHeader(wire, addressHeader, source.Addr().WithZone("").Unmap().String())
	}
	// Nodes give no token to a request that a proxy in the guest has passed on.
	if _, isForwarded := incoming.Header["X-Forwarded-For"]; isForwarded {
		wire = appendHeader(wire, forwardedHeader, "1")
	}
	ownBytes, headers := len(wire)-len(target), 0
	// http.Server has refused names and values with characters that could end a line.
	for name, values := range incoming.Header {
		headers += len(values)
		if !concernsOneHop(name) && !namesSender(name) {
			for _, value := range values {
				wire = appendHeader(wire, name, value)
			}
		}
	}
	if len(wire)-ownBytes > maxHeadBytes || headers > maxHeaders {
		return nil, &largeHead
	}
	body, refused := readBody(incoming)
	if refused != nil {
		return nil, refused
	}
	if hasBody {
		wire = appendHeader(wire, "Content-Length", strconv.Itoa(len(body)))
	} else {
		body = nil
	}
	r := &request{method: method, wire: append(append(wire, "\r\n"...), body...)}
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

// statusRequest asks a node about the gateway itself, and about a NIC and a report unless they are nil.
func statusRequest(nic *NIC, vms *vmReport) *request {
	wire := appendHeader(beginHead(http.MethodGet, "/"), queryHeader, "status")
	if vms != nil {
		wire = appendHeader(wire, reportHeader, vms.digest)
	}
	if nic != nil {
		wire = appendNIC(wire, *nic)
	}
	return &request{method: http.MethodGet, wire: append(wire, "\r\n"...), isRepeatable: true}
}

// beginHead sets a Host of its own, because HTTP/1.0 has none and the metadata API ignores its value.
func beginHead(method, target string) []byte {
	return append(make([]byte, 0, 512), method+" "+target+" HTTP/1.1\r\nHost: 169.254.169.254\r\n"...)
}

func appendNIC(wire []byte, nic NIC) []byte {
	wire = appendHeader(wire, nicHeader, nic.header())
	if nic.UUID != "" {
		wire = appendHeader(wire, uuidHeader, url.PathEscape(nic.UUID))
	}
	if nic.VM == "" {
		return wire
	}
	return appendHeader(wire, vmHeader, url.PathEscape(shortened(nic.VM)))
}

// shortened makes a text of the hypervisor's users acceptable to the nodes.
func shortened(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxVMBytes)], "")
}

// header leaves a valid NIC unchanged. No other can end the line.
func (n NIC) header() string {
	return url.PathEscape(n.String())
}

func appendHeader(wire []byte, name, value string) []byte {
	return append(append(append(append(wire, name...), ": "...), value...), "\r\n"...)
}
