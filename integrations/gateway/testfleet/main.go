// Command testfleet runs real relays for tests and benchmarks, with pipes in place of taps. It changes no network.
//
// It reads a line of JSON with its settings, and then one for each command, and responds to each with a line.
// test/harness/guest-fleet.ts is the other side.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"metad/integrations/gateway/relay"
)

type settings struct {
	// The manage ports, and a key for each gateway. Without keys, guests use the metadata ports.
	Nodes, Keys, MetadataPorts []string
	CA                         string
	Guests                     []guestSettings
	// Further members of relay.Config.
	Relay json.RawMessage
}

type guestSettings struct {
	MAC, Address, Name, UUID string
	Tags                     []string
}

type command struct {
	// `Do` is the name of a method of GuestFleet, which describes it.
	Do, Value, MAC, Network string
	Count                   int
	Paths                   []string
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var given settings
	check(input.Decode(&given))
	var relays []*relay.Relay
	for _, key := range given.Keys {
		config := relay.Config{Nodes: given.Nodes, CA: []byte(given.CA), Key: []byte(key)}
		if given.Relay != nil {
			check(json.Unmarshal(given.Relay, &config))
		}
		r, err := relay.New(config)
		check(err)
		relays = append(relays, r)
		go r.Run(context.Background())
	}
	all := &fleet{}
	for i, one := range given.Guests {
		g := &guest{fleet: all}
		if len(relays) == 0 {
			g.useMetadataPorts(given.MetadataPorts, i, one.Address)
		} else {
			g.useGateway(relays[i%len(relays)], one)
		}
		all.guests = append(all.guests, g)
	}
	commands := make(chan command)
	go func() {
		for next := (command{}); input.Decode(&next) == nil; next = (command{}) {
			commands <- next
		}
		// Exit when the input ends, even in the middle of a command.
		os.Exit(0)
	}()
	for next := range commands {
		answer := map[string]any{}
		switch next.Do {
		case "wait":
			all.wait()
		case "runAgents":
			all.runAgents()
		case "read":
			answer["reads"] = all.read(time.Duration(next.Count) * time.Millisecond)
		case "until":
			all.until(next.Value)
		case "boot":
			all.boot()
		case "bootOnce":
			answer["answers"] = all.bootOnce(next.Paths)
		case "metrics":
			var text strings.Builder
			relays[0].WriteMetrics(&text)
			answer["text"] = text.String()
		case "spread":
			all.spreads.Add(1)
		case "runVms":
			runVMs(relays, next.Count)
		case "listen":
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			check(err)
			relays[0].Open(relay.NIC{MAC: next.MAC, Network: next.Network}, relay.Facts{}, listener)
			answer["port"] = listener.Addr().(*net.TCPAddr).Port
		}
		answer["errors"], answer["lastError"] = all.errors.Load(), all.lastError.Load()
		answer["handshakes"], answer["states"] = sumStats(relays)
		check(output.Encode(answer))
	}
}

func openPort(r *relay.Relay, vm guestSettings, listener net.Listener) *relay.Port {
	return r.Open(relay.NIC{MAC: vm.MAC, Network: "lan", VM: vm.Name, UUID: vm.UUID}, relay.Facts{Tags: vm.Tags}, listener)
}

// runVMs makes each relay report `count` invented VMs to the nodes.
func runVMs(relays []*relay.Relay, count int) {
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

// sumStats counts the handshakes of all relays, and how many see a node in each state.
func sumStats(relays []*relay.Relay) (handshakes int, states map[string]int) {
	states = map[string]int{}
	for _, r := range relays {
		var metrics strings.Builder
		r.WriteMetrics(&metrics)
		_, rest, _ := strings.Cut(metrics.String(), "\nmetad_gateway_handshakes_total ")
		own := 0
		fmt.Sscan(rest, &own)
		handshakes += own
		for _, n := range r.Nodes() {
			states[n.State]++
		}
	}
	return handshakes, states
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
