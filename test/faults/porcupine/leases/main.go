// Command leases checks that a history of requests for one lease and one fenced value is linearizable.
//
//	leases HISTORY.json
//
// It prints Ok, Illegal, or Unknown if the search times out.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	// Kind is acquire, renew, release, withdraw, write or read. Status is ok, lost or unknown.
	Kind, Status string
	Call, Return int64
	Token        int64
	// Waiter is the key of an acquisition, by which it can be withdrawn.
	Waiter string
	// ValidUntil is the time until which an acquisition or a renewal was promised.
	ValidUntil int64
	Value      string
}

type state struct {
	token      int64
	isHeld     bool
	validUntil int64
	value      string
	waiter     string
}

// step lets a lease expire whenever a response shows that it has, but only after the promised time.
func step(s state, op operation) (bool, state) {
	mayBeFree := !s.isHeld || op.Return >= s.validUntil
	holds := s.isHeld && s.token == op.Token
	switch {
	case op.Kind == "read":
		return op.Value == s.value, s
	case op.Kind == "acquire":
		return mayBeFree && op.Token > s.token, state{op.Token, true, op.ValidUntil, s.value, op.Waiter}
	case op.Kind == "withdraw":
		s.isHeld = s.isHeld && s.waiter != op.Waiter
	case !holds:
		return op.Status != "ok", s
	case op.Status == "lost":
		s.isHeld = false
		return mayBeFree, s
	case op.Kind == "release":
		s.isHeld = false
	case op.Kind == "write":
		s.value = op.Value
	case op.Status == "ok":
		s.validUntil = max(s.validUntil, op.ValidUntil)
	}
	return true, s
}

func main() {
	text, err := os.ReadFile(os.Args[1])
	var history []operation
	if err == nil {
		err = json.Unmarshal(text, &history)
	}
	if err != nil {
		log.Fatal(err)
	}
	var timeline []porcupine.Operation
	for _, op := range history {
		// A request with an unknown outcome can take effect after all others, which is the same as never.
		if op.Status == "unknown" {
			op.Return = math.MaxInt64
		}
		timeline = append(timeline, porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	model := porcupine.Model{
		Init: func() any { return state{} },
		Step: func(current, input, _ any) (bool, any) { return step(current.(state), input.(operation)) },
	}
	fmt.Println(porcupine.CheckOperationsTimeout(model, timeline, time.Minute))
}
