package main

import (
	"fmt"
	"net"

	"metad/integrations/gateway/relay"
)

// init enables what the relay of release 0.6.0 does not have: the facts of a VM, and the command runVms, which makes each relay report
// `count` invented VMs to the nodes. A build against that release leaves this file out.
func init() {
	openPort = func(r *relay.Relay, vm guestSettings, listener net.Listener) *relay.Port {
		return r.OpenWithFacts(relay.NIC{MAC: vm.MAC, Network: "lan", VM: vm.Name, UUID: vm.UUID}, relay.Facts{Tags: vm.Tags}, listener)
	}
	runVMs = func(relays []*relay.Relay, count int) {
		for i, r := range relays {
			condition := relay.Condition{Release: "test", HasGuard: true}
			for n := i * count; n < (i+1)*count; n++ {
				mac := fmt.Sprintf("52:54:00:%02x:%02x:%02x", n>>16, n>>8&255, n&255)
				nic := relay.NIC{MAC: mac, Network: "lan", VM: fmt.Sprint("vm-", n), UUID: fmt.Sprintf("00000000-0000-4000-8000-%012x", n)}
				condition.VMs = append(condition.VMs, relay.VM{NIC: nic})
			}
			r.SetCondition(condition)
		}
	}
}
