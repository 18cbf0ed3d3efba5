package relay

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
)

// This file builds the gateway's report to the nodes: its running VMs, the NICs that it can't serve, and its warnings.

// The limits that a node enforces on a report.
const (
	maxReportedNICs = 2000
	maxWarnings     = 32
	maxAuthorities  = 32
	maxReasonBytes  = 512
)

// Condition is the state of the hypervisor, as the gateway reports it. HasGuard tells whether the nftables rules are in place
// that keep the metadata addresses off the bridges.
type Condition struct {
	Release  string
	HasGuard bool
	Warnings []string
	VMs      []VM
	Unserved []Unserved
	// The VMs without a served NIC. Nil if they are not known.
	Stopped []ListedVM
	// Whether Stopped may be incomplete, because a file could not be read.
	IsStoppedPartial bool
	// The value must be a result of Applied.Abridged.
	Assignment Applied
}

// VM describes one served NIC of a running VM.
type VM struct {
	NIC
	// See discovery.NIC. Tags are separated by commas.
	Key, Proof, Tags, Drive, Home, Mark string
	// See Facts. They are separated by commas.
	OtherMACs string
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
	// See discovery.NIC.
	PinnedNetwork, NewNetwork string
	// See discovery.Place.
	Since uint64
}

// conditionReport tells the nodes about all VMs, including those that send no requests. Each probe or acknowledgement carries its
// digest, and a node that does not know the digest asks for the whole report. So a report should hold only facts that rarely
// change.
type conditionReport struct {
	Condition
	findings findings
	digest   string
	request  *request
}

// SetCondition replaces the condition. The nodes receive it within a second.
func (r *Relay) SetCondition(c Condition) {
	c.VMs = firstN(c.VMs, maxReportedNICs)
	c.Unserved = firstN(c.Unserved, maxReportedNICs-len(c.VMs))
	found := r.findings()
	if last := r.report.Load(); last != nil && last.equals(c) && last.findings.equals(found) {
		return
	}
	document := object{
		"release": truncateName(c.Release), "run": r.runID, "guard": c.HasGuard, "authorities": mapSlice(firstN(r.authorities, maxAuthorities), truncateName),
		"warnings": mapSlice(firstN(slices.Concat(found.warnings, c.Warnings), maxWarnings), truncateReason), "vms": mapSlice(c.VMs, VM.row), "unserved": mapSlice(c.Unserved, Unserved.row),
		"assignment": c.Assignment, "otherClusters": mapSlice(found.otherClusters, truncateName),
		"unreachable": mapSlice(found.unreachable, func(f failure) object {
			return object{"url": truncateName(f.url), "reason": truncateReason(f.reason)}
		}),
	}
	if c.Stopped != nil && len(c.Stopped) <= maxReportedNICs {
		document["stopped"] = mapSlice(c.Stopped, ListedVM.row)
		document["stoppedPartial"] = c.IsStoppedPartial
	}
	body := marshalWithin(document, "stopped")
	digest := fmt.Sprintf("%.16x", sha256.Sum256(body))
	post := newRequest(http.MethodPost, "/")
	post.header.Set(queryHeader, "vms")
	post.header.Set(reportHeader, digest)
	post.body = body
	r.report.Store(&conditionReport{c, found, digest, post})
	for _, n := range r.nodes() {
		signal(n.endPause)
		signal(n.ackDue)
	}
}

func (c Condition) equals(other Condition) bool {
	return c.HasGuard == other.HasGuard && c.IsStoppedPartial == other.IsStoppedPartial && slices.Equal(c.Warnings, other.Warnings) &&
		slices.Equal(c.VMs, other.VMs) && slices.Equal(c.Unserved, other.Unserved) && reflect.DeepEqual(c.Stopped, other.Stopped) &&
		reflect.DeepEqual(c.Assignment, other.Assignment)
}

type object = map[string]any

func (vm VM) row() object {
	row := object{"nic": vm.String(), "name": truncateName(vm.VM), "uuid": vm.UUID}
	if vm.Key != "" {
		// Hash the key, because it may be too long, and truncation could make two keys equal.
		row["key"], row["proof"] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(vm.Key))), vm.Proof
		if len(vm.Tags) <= maxReasonBytes {
			row["tags"] = vm.Tags
		}
	}
	for member, text := range map[string]string{"segment": vm.Segment, "drive": vm.Drive, "home": vm.Home, "mark": vm.Mark} {
		if text != "" {
			row[member] = text
		}
	}
	if vm.OtherMACs != "" {
		row["otherMacs"] = firstN(strings.Split(vm.OtherMACs, ","), maxFacts)
	}
	if vm.HasSMBIOS {
		row["smbios"] = object{"product": truncateName(vm.Product), "assetTag": truncateName(vm.AssetTag), "noCloud": vm.NoCloud}
	}
	return row
}

func (u Unserved) row() object {
	row := object{"tap": truncateName(u.Tap), "mac": truncateName(u.MAC), "network": truncateName(u.Network), "name": truncateName(u.VM),
		"state": u.State, "reason": truncateReason(u.Reason)}
	for member, text := range map[string]string{"segment": u.Segment, "pinnedNetwork": u.PinnedNetwork, "newNetwork": u.NewNetwork, "uuid": u.UUID} {
		if text != "" {
			row[member] = truncateName(text)
		}
	}
	if u.State == "ignored" {
		row["since"] = u.Since
	}
	return row
}

func truncateReason(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxReasonBytes)], "")
}

func firstN[T any](list []T, count int) []T {
	return list[:min(len(list), count)]
}

// mapSlice converts every element. It never returns nil, which JSON would encode as null.
func mapSlice[T, R any](list []T, convert func(T) R) []R {
	results := make([]R, len(list))
	for i, one := range list {
		results[i] = convert(one)
	}
	return results
}

// sendReport sends the report in the background, so that the next probe is not delayed. After a failure, the node requests the
// report again.
func (r *Relay) sendReport(ctx context.Context, n *node, report *conditionReport) {
	if !n.isReporting.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer func() {
			n.isReporting.Store(false)
			// The node may have asked for a newer report meanwhile.
			if r.report.Load() != report {
				signal(n.ackDue)
			}
		}()
		if resp, err := n.exchange(context.WithoutCancel(ctx), report.request, &r.limits, nil); err == nil {
			resp.close()
		}
	}()
}
