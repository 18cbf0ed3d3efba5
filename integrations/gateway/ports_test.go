package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"metad/integrations/gateway/discovery"
)

func TestOnlyTheNICsOfOneVMBelongTogether(t *testing.T) {
	nic := func(key, mac, tags string, state discovery.State) discovery.NIC {
		return discovery.NIC{VM: "twin", UUID: "same", VMKey: key, MAC: mac, Network: "lan", Tags: tags, State: state}
	}
	facts := factsOf([]discovery.NIC{
		nic("proxmox/100", "a", "web;db", discovery.Served), nic("proxmox/101", "b", "", discovery.Served),
		nic("proxmox/100", "c", "web;db", discovery.Served), nic("proxmox/100", "d", "web;db", discovery.Unserved),
		nic("", "attached", "", discovery.Served),
	})
	if got := fmt.Sprint(facts); got != "map[proxmox/100:{[a@lan c@lan] [web db]  [d]  } proxmox/101:{[b@lan] []  []  }]" {
		t.Fatalf("got %s", got)
	}
}

func TestTheFactsNameTheSegmentOfAnAssignedNIC(t *testing.T) {
	facts := factsOf([]discovery.NIC{{VMKey: "vm", MAC: "a", Network: "red", Segment: "br:20@7", State: discovery.Served}})
	if got := fmt.Sprint(facts["vm"].NICs); got != "[a@red=br:20@7]" {
		t.Fatalf("got %s", got)
	}
}

func TestStatusSaysWhyAVMIsNotEnrolled(t *testing.T) {
	var out strings.Builder
	now := time.Now()
	port := Port{State: discovery.Served, Reason: "not enrolled: it is full", LastAnswer: &Answer{Time: now, Status: 404}}
	Status{Ports: []Port{port}}.Print(&out, now)
	if !strings.Contains(out.String(), "404, 0s ago: not enrolled: it is full\n") {
		t.Fatalf("got %q", out.String())
	}
}
