package relay

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"time"

	"metad/integrations/gateway/background"
)

// memory is the content of the file in which the gateway keeps the members across restarts. It omits which cluster was in use.
type memory struct {
	Rosters []*roster `json:"clusters"`
	// The node that last answered at each URL of the gateway's file.
	Listed map[string]identity `json:"listed"`
}

// recall loads the stored members. If that fails, the gateway starts with only the nodes of its file.
func (r *Relay) recall() {
	if r.memoryFile == "" {
		return
	}
	text, err := background.ReadFile(r.memoryFile)
	var known memory
	if err == nil {
		err = json.Unmarshal(text, &known)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			r.log.Error("can't read the remembered members; using the nodes of the file", "file", r.memoryFile, "error", err)
		}
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, one := range known.Rosters {
		if one != nil && len(r.rosters) < maxRosters && r.rosterOf(one.Cluster) == nil {
			r.rosters = append(r.rosters, one)
		}
	}
	for _, n := range r.listed {
		if n.said == nil {
			n.who = known.Listed[n.url]
		}
	}
	r.settle(true)
}

// remember loads the stored members, and then saves each change until the context ends. It has its own goroutine, so that
// requests and probes never wait for the disk.
func (r *Relay) remember(ctx context.Context, recalled chan<- struct{}) {
	r.recall()
	close(recalled)
	var saved []byte
	var logged string
	for tick := time.Tick(r.limits.probeInterval); r.memoryFile != ""; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		if !r.isUnsaved.Swap(false) && logged == "" {
			continue
		}
		text := r.memoryText()
		if text == nil || bytes.Equal(text, saved) {
			continue
		}
		if err := background.ReplaceFile(r.memoryFile, text); err == nil {
			saved, logged = text, ""
		} else if err.Error() != logged {
			logged = err.Error()
			r.log.Error("can't store the members", "error", err)
		}
		r.saveProblem.Store(new(logged))
	}
}

// memoryText returns nil while nothing has been learned.
func (r *Relay) memoryText() []byte {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if len(r.rosters) == 0 {
		return nil
	}
	known := memory{r.rosters, map[string]identity{}}
	for _, n := range r.listed {
		known.Listed[n.url] = n.who
	}
	text, _ := json.MarshalIndent(known, "", "  ")
	return append(text, '\n')
}
