package gateway

import (
	"fmt"
	"log/slog"
	"net"
	"time"

	"metad/integrations/gateway/datapath"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

const (
	// The pause after a failed attempt to open a port. Each attempt changes a device, and that event would otherwise start the
	// next attempt at once.
	reopenDelay = time.Second
	// A new tap is on no bridge and in no file for a moment. That is not worth a warning.
	warningDelay = 5 * time.Second
)

// ports holds, for each served NIC, its wire (a veth pair from the tap) and the relay's HTTP server on that wire. The maps of
// open and failed ports use the tap's index.
type ports struct {
	wires *datapath.Wires
	relay *relay.Relay
	log   *slog.Logger
	open  map[int]*port
	// All NICs, also those that are not served.
	nics     []discovery.NIC
	failures map[int]openFailure
	// Since when each NIC has been unserved. The zero time means that the warning has been logged.
	unserved map[discovery.NIC]time.Time
}

type port struct {
	nic  discovery.NIC
	wire *datapath.Wire
	*relay.Port
}

type openFailure struct {
	err error
	at  time.Time
}

func newPorts(wires *datapath.Wires, nodes *relay.Relay, log *slog.Logger) *ports {
	return &ports{wires: wires, relay: nodes, log: log, open: map[int]*port{}}
}

// serve opens and closes ports to match the list. Any change of a NIC, except of its tags or fingerprint, gives it a new wire, and ends its
// requests.
func (p *ports) serve(nics []discovery.NIC) error {
	wanted, ofVMs := make(map[discovery.NIC]relay.Facts, len(nics)), factsOf(nics)
	for _, nic := range nics {
		facts := ofVMs[nic.VMKey]
		facts.Mark = nic.Mark
		wanted[withoutFacts(nic)] = facts
	}
	for _, open := range p.open {
		if facts, isWanted := wanted[withoutFacts(open.nic)]; isWanted {
			open.SetFacts(facts)
		} else {
			p.close(open)
		}
	}
	failures := map[int]openFailure{}
	for i, nic := range nics {
		if nic.State != discovery.Served || p.open[nic.Index] != nil {
			continue
		}
		failure := p.failures[nic.Index]
		if time.Since(failure.at) >= reopenDelay {
			failure = openFailure{p.add(nic, wanted[withoutFacts(nic)]), time.Now()}
		}
		if failure.err != nil {
			failures[nic.Index] = failure
			nics[i].MarkUnserved("%v", failure.err)
		}
	}
	p.nics, p.failures = nics, failures
	p.warnOfUnserved()
	return p.wires.Sweep()
}

func withoutFacts(nic discovery.NIC) discovery.NIC {
	nic.Tags, nic.Proof, nic.Drive, nic.Home, nic.Mark = "", "", "", "", ""
	return nic
}

// factsOf returns the facts of each VM, by its VMKey. They have no mark, because each NIC has its own.
func factsOf(nics []discovery.NIC) map[string]relay.Facts {
	facts := map[string]relay.Facts{}
	for _, nic := range nics {
		if nic.VMKey == "" {
			continue
		}
		vm := facts[nic.VMKey]
		if nic.State == discovery.Served {
			vm.NICs, vm.Tags, vm.Proof, vm.Home = append(vm.NICs, relayNIC(nic).WithSegment()), nic.SplitTags(), nic.Proof, nic.Home
		} else if nic.MAC != "" {
			vm.OtherMACs = append(vm.OtherMACs, nic.MAC)
		}
		facts[nic.VMKey] = vm
	}
	return facts
}

func (p *ports) add(nic discovery.NIC, facts relay.Facts) error {
	if nic.NeedsGroup {
		if err := topology.SetGroup(nic.Index, topology.GuardedGroup); err != nil {
			return fmt.Errorf("can't move the tap into the device group that the gateway's nftables rules protect: %w", err)
		}
	}
	mac, _ := net.ParseMAC(nic.MAC)
	wire, err := p.wires.Open(nic.Index, nic.Tap, mac)
	if err != nil {
		return err
	}
	p.open[nic.Index] = &port{nic, wire, p.relay.Open(relayNIC(nic), facts, wire.Listeners...)}
	p.log.Info("serving", "tap", nic.Tap, "nic", nic.Name(), "vm", nic.VM)
	return nil
}

func relayNIC(nic discovery.NIC) relay.NIC {
	return relay.NIC{MAC: nic.MAC, Network: nic.Network, VM: nic.VM, UUID: nic.UUID, Segment: nic.Segment}
}

// close closes the connections before the wire, so that the guest learns of their end.
func (p *ports) close(open *port) {
	open.Close()
	delete(p.open, open.nic.Index)
	p.log.Info("no longer serving a NIC", "tap", open.nic.Tap, "nic", open.nic.Name(), "vm", open.nic.VM)
	if err := p.wires.Close(open.wire); err != nil {
		p.log.Error("can't remove the veth pair of a NIC that is no longer served", "wire", open.wire.Name, "error", err)
	}
}

// closeBroken closes each port whose veth, or whose tap's device group, another program has changed or deleted. The topology
// must have been read after the last port was opened.
func (p *ports) closeBroken(t *topology.Topology) {
	for _, open := range p.open {
		tap, _ := t.ByIndex(open.nic.Index)
		if link, _ := t.ByIndex(open.wire.Index); !link.Up || link.Name != open.wire.Name || open.nic.NeedsGroup && tap.Group != topology.GuardedGroup {
			p.close(open)
		}
	}
}

func (p *ports) warnOfUnserved() {
	unserved := map[discovery.NIC]time.Time{}
	for _, nic := range p.nics {
		if nic.State != discovery.Unserved {
			continue
		}
		since, isKnown := p.unserved[nic]
		if !isKnown {
			since = time.Now()
		} else if !since.IsZero() && time.Since(since) >= warningDelay {
			p.log.Warn("can't serve a NIC", "tap", nic.Tap, "mac", nic.MAC, "vm", nic.VM, "reason", nic.Reason)
			since = time.Time{}
		}
		unserved[nic] = since
	}
	p.unserved = unserved
}

func (p *ports) shutdown() error {
	for _, open := range p.open {
		open.Close()
	}
	return p.wires.Shutdown()
}
