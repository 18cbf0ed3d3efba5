package relay

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// The limits that a node enforces on a report.
const (
	maxReportedNICs = 2000
	maxWarnings     = 32
	maxAuthorities  = 32
	maxReasonBytes  = 512
)

// Condition is what the cluster learns about the hypervisor.
type Condition struct {
	Release  string
	HasGuard bool
	Warnings []string
	VMs      []VM
	Unserved []Unserved
}

// VM describes one served NIC of a running VM.
type VM struct {
	NIC
	// If false, the following fields are unknown.
	HasSMBIOS         bool
	Product, AssetTag string
	// Whether its serial number or a kernel option selects cloud-init's data source NoCloud.
	NoCloud bool
}

// Unserved is a NIC that gets no metadata.
type Unserved struct {
	NIC
	Tap, State, Reason string
}

// conditionReport tells the nodes about all VMs, including those that send no requests. Each probe carries the report's
// digest, and a node that does not know the digest asks for the whole report. So a report should hold only facts that rarely
// change.
type conditionReport struct {
	Condition
	findings findings
	digest   string
	request  *request
}

// SetCondition replaces the condition. The nodes have it after their next probe.
func (r *Relay) SetCondition(c Condition) {
	c.VMs = first(c.VMs, maxReportedNICs)
	c.Unserved = first(c.Unserved, maxReportedNICs-len(c.VMs))
	found := r.findings()
	if last := r.report.Load(); last != nil && last.equals(c) && last.findings.equals(found) {
		return
	}
	body, _ := json.Marshal(object{
		"release": shortened(c.Release), "run": r.runID, "guard": c.HasGuard, "authorities": each(first(r.authorities, maxAuthorities), shortened),
		"warnings": each(first(slices.Concat(found.warnings, c.Warnings), maxWarnings), shortReason), "vms": each(c.VMs, VM.row), "unserved": each(c.Unserved, Unserved.row),
		"otherClusters": each(found.otherClusters, shortened),
		"unreachable": each(found.unreachable, func(f failure) object {
			return object{"url": shortened(f.url), "reason": shortReason(f.reason)}
		}),
	})
	digest := fmt.Sprintf("%.16x", sha256.Sum256(body))
	post := newRequest(http.MethodPost, "/")
	post.header.Set(queryHeader, "vms")
	post.header.Set(reportHeader, digest)
	post.body = body
	r.report.Store(&conditionReport{c, found, digest, post})
	for _, n := range r.nodes() {
		signal(n.endRest)
	}
}

func (c Condition) equals(other Condition) bool {
	return c.HasGuard == other.HasGuard && slices.Equal(c.Warnings, other.Warnings) &&
		slices.Equal(c.VMs, other.VMs) && slices.Equal(c.Unserved, other.Unserved)
}

type object = map[string]any

func (vm VM) row() object {
	row := object{"nic": vm.String(), "name": shortened(vm.VM), "uuid": vm.UUID}
	if vm.HasSMBIOS {
		row["smbios"] = object{"product": shortened(vm.Product), "assetTag": shortened(vm.AssetTag), "noCloud": vm.NoCloud}
	}
	return row
}

func (u Unserved) row() object {
	return object{"tap": shortened(u.Tap), "mac": shortened(u.MAC), "network": shortened(u.Network), "name": shortened(u.VM),
		"state": u.State, "reason": shortReason(u.Reason)}
}

func shortReason(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxReasonBytes)], "")
}

func first[T any](list []T, count int) []T {
	return list[:min(len(list), count)]
}

// each converts every element. It never returns nil, which JSON would encode as null.
func each[T, R any](list []T, convert func(T) R) []R {
	results := make([]R, len(list))
	for i, one := range list {
		results[i] = convert(one)
	}
	return results
}

// sendReport sends the report in the background, so that it does not delay the next probe. If it fails, the node asks again.
func (r *Relay) sendReport(ctx context.Context, n *node, report *conditionReport) {
	if !n.isReporting.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer n.isReporting.Store(false)
		if got, err := n.exchange(context.WithoutCancel(ctx), report.request, &r.limits, nil); err == nil {
			got.close()
		}
	}()
}
