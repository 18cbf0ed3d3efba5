// Command porcupine checks that a history of requests to a cluster is linearizable.
//
//	porcupine HISTORY.json VISUALIZATION.html
//
// It prints Ok, Illegal, or Unknown if the search times out. Unless the result is Ok, it writes the visualization.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const searchTimeout = time.Minute

type operation struct {
	Client       int
	Call, Return int64
	Label        string
	Input        input
	Output       output
}

// history starts with an empty tree at FirstVersion.
type history struct {
	FirstVersion int64
	Operations   []operation
}

// A write with an unknown outcome can take effect at any time after its call, or never. To express "never", such a write
// returns after a marker for the end of the history. The state after that marker is nil, and accepts every operation.
var endMarker = &operation{Label: "end of the history"}

func (h history) timeline() []porcupine.Operation {
	var end int64
	var lastClient int
	for _, op := range h.Operations {
		end, lastClient = max(end, op.Return+1), max(lastClient, op.Client)
	}
	timeline := []porcupine.Operation{{Input: endMarker, Call: end, Return: end + 1}}
	for _, op := range h.Operations {
		if op.Output.Status == "unknown" {
			// The client has continued, so the open write needs its own row in the visualization.
			lastClient++
			op.Client, op.Return = lastClient, end+2
		}
		timeline = append(timeline, porcupine.Operation{ClientId: op.Client, Input: &op, Call: op.Call, Return: op.Return})
	}
	return timeline
}

// acknowledgedVersions returns the versions that acknowledged writes certainly created. Clients never write a value twice,
// so a write whose last edit has values always changes the tree.
func (h history) acknowledgedVersions() map[int64]bool {
	versions := map[int64]bool{}
	for _, op := range h.Operations {
		if edits := op.Input.Edits; op.Output.Status == "ok" && len(edits) > 0 && len(edits[len(edits)-1].Values) > 0 {
			versions[op.Output.Version] = true
		}
	}
	return versions
}

func (h history) model() porcupine.Model {
	acknowledged := h.acknowledgedVersions()
	digest := func(current any) uint64 {
		if current == nil {
			return 0
		}
		return current.(*state).digest
	}
	return porcupine.Model{
		Init: func() any { return &state{version: h.FirstVersion} },
		Step: func(current, request, _ any) (bool, any) {
			op := request.(*operation)
			if current == nil || op == endMarker {
				return true, nil
			}
			want, next := current.(*state).execute(op.Input)
			got := op.Output
			if got.Status == "unknown" {
				// Trying these writes only where they can explain a version keeps the search from growing exponentially.
				return next.version > current.(*state).version && !acknowledged[next.version], next
			}
			if got.Status == "conditionFailed" || got.Status == "conflict" {
				// An error has the node's version at the time of the response, which can include later writes.
				return got.Status == want.Status && got.Version >= want.Version, next
			}
			return got.Status == want.Status && got.Version == want.Version && maps.Equal(got.Values, want.Values), next
		},
		Hash:  digest,
		Equal: func(a, b any) bool { return digest(a) == digest(b) },
		DescribeOperation: func(request, _ any) string {
			op := request.(*operation)
			return fmt.Sprintf("%s → %v", op.Label, op.Output)
		},
		DescribeState: func(current any) string {
			if s, ok := current.(*state); ok {
				return fmt.Sprintf("version %d: %v", s.version, s.values)
			}
			return endMarker.Label
		},
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: porcupine HISTORY.json VISUALIZATION.html")
	}
	text, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	var h history
	if err := json.Unmarshal(text, &h); err != nil {
		log.Fatalf("%s: %v", os.Args[1], err)
	}
	model := h.model()
	result, info := porcupine.CheckOperationsVerbose(model, h.timeline(), searchTimeout)
	if result != porcupine.Ok {
		if err := porcupine.VisualizePath(model, info, os.Args[2]); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(result)
}
