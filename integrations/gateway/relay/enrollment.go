package relay

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// This file supplies the details of a VM that a node needs for enrollment, which creates a host for the VM when it first
// requests boot files.

// A node reads at most this many NICs, and this many tags.
const maxFacts = 64

const (
	proofHeader = gatewayPrefix + "Proof"
	macsHeader  = gatewayPrefix + "Macs"
	homeHeader  = gatewayPrefix + "Home"
	markHeader  = gatewayPrefix + "Mark"
)

// A node refuses a report with a longer mark.
const maxMarkBytes = 1400

var profileName = regexp.MustCompile(`^[a-zA-Z\d][\w.-]{0,62}$`)

// Facts describe the VM of a port. Unlike the port's NIC, they may change while the port is open.
type Facts struct {
	// The VM's served NICs, formatted by NIC.WithSegment. The list may include the port's own NIC.
	NICs []string
	Tags []string
	// The VM's fingerprint; see discovery.NIC.
	Proof string
	// The MAC addresses of the VM's NICs that are not served. One of them may be registered for a host.
	OtherMACs []string
	// See discovery.NIC.
	Home, Mark string
}

// SetFacts replaces the facts for later requests.
func (p *Port) SetFacts(facts Facts) {
	p.facts.Store(&facts)
}

// setFacts adds the facts to a request of `nic`, and returns how many bytes they take. Most are needed only for boot files.
func (r *request) setFacts(nic NIC, facts *Facts, isBoot bool) (size int) {
	headers := map[string][]string{homeHeader: {facts.Home}, markHeader: {facts.Mark}}
	if isBoot {
		headers[nicsHeader] = mapSlice(slices.DeleteFunc(slices.Clone(facts.NICs), func(name string) bool { return name == nic.WithSegment() }), url.PathEscape)
		headers[tagsHeader] = slices.DeleteFunc(slices.Clone(facts.Tags), func(tag string) bool { return !profileName.MatchString(tag) })
		headers[proofHeader], headers[macsHeader] = []string{facts.Proof}, facts.OtherMACs
	}
	for header, values := range headers {
		if text := strings.Join(firstN(values, maxFacts), ","); text != "" {
			r.header.Set(header, text)
			size += len(text)
		}
	}
	return size
}

// reason returns why the node has not enrolled the guest's VM, or "".
func (r *response) reason() string {
	text, _ := url.PathUnescape(r.Header.Get(reasonHeader))
	return printable(text)
}

// mark returns the NIC's new mark, or "". An untrusted node could use a false mark to make all other nodes refuse the VM.
func (r *response) mark() string {
	if mark := r.Header.Get(markHeader); r.source.isTrusted && len(mark) <= maxMarkBytes {
		return mark
	}
	return ""
}

// couldNotEnroll tells whether the node was temporarily unable to enroll the VM, for example during an election.
func (r *response) couldNotEnroll() bool {
	return r.isDeclined() && r.reason() != ""
}
