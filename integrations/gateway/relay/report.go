package relay

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
)

// As many as a node accepts.
const maxReportedNICs = 2000

// VM is a running VM, by one of its NICs.
type VM struct {
	NIC
	// Without it, the following fields are unknown.
	HasSMBIOS         bool
	Product, AssetTag string
	// Whether its serial number or a kernel option selects cloud-init's data source NoCloud.
	NoCloud bool
}

// vmReport tells the nodes of all VMs, also of those that never ask. Each probe names its digest, and a node that lacks
// it asks for the rest.
type vmReport struct {
	vms     []VM
	digest  string
	request *request
}

// SetVMs replaces the list of running VMs. The nodes have it after their next probe.
func (r *Relay) SetVMs(vms []VM) {
	vms = vms[:min(len(vms), maxReportedNICs)]
	if last := r.report.Load(); last != nil && slices.Equal(last.vms, vms) {
		return
	}
	rows := make([]map[string]any, len(vms))
	for i, vm := range vms {
		rows[i] = map[string]any{"nic": vm.String(), "name": shortened(vm.VM), "uuid": vm.UUID}
		if vm.HasSMBIOS {
			rows[i]["smbios"] = map[string]any{"product": shortened(vm.Product), "assetTag": shortened(vm.AssetTag), "noCloud": vm.NoCloud}
		}
	}
	body, _ := json.Marshal(map[string]any{"vms": rows})
	digest := fmt.Sprintf("%.16x", sha256.Sum256(body))
	post := newRequest(http.MethodPost, "/")
	post.header.Set(queryHeader, "vms")
	post.header.Set(reportHeader, digest)
	post.body = body
	r.report.Store(&vmReport{vms, digest, post})
}

// sendReport outlasts the probe: waiting for it would delay the next one. After a failure, the node asks again.
func (r *Relay) sendReport(ctx context.Context, n *node, vms *vmReport) {
	if !n.isReporting.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer n.isReporting.Store(false)
		if got, err := n.exchange(context.WithoutCancel(ctx), vms.request, &r.limits, nil); err == nil {
			got.close()
		}
	}()
}
