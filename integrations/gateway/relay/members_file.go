package relay

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"time"

	"metad/integrations/gateway/background"
	"metad/integrations/internal/durable"
)

// storedMembers is the content of members.json. With it, a restarted gateway finds the cluster even if all nodes in its
// configuration file are gone. It does not record which cluster was in use.
type storedMembers struct {
	MemberLists []*memberList `json:"clusters"`
	// The node that last responded at each URL in the configuration file.
	Listed map[string]identity `json:"listed"`
}

// loadMembers loads the stored members. If that fails, the gateway starts with only the nodes of its file.
func (r *Relay) loadMembers() {
	if r.memoryFile == "" {
		return
	}
	text, err := background.ReadFile(r.memoryFile)
	var known storedMembers
	if err == nil {
		err = json.Unmarshal(text, &known)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			r.log.Error("can't read the saved member list; starting with only the nodes in the configuration file", "file", r.memoryFile, "error", err)
		}
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, one := range known.MemberLists {
		if one != nil && len(r.memberLists) < maxClusters && r.memberListOf(one.Cluster) == nil {
			r.memberLists = append(r.memberLists, one)
		}
	}
	for _, n := range r.configured {
		if n.lastStatus == nil {
			n.identity = known.Listed[n.url]
		}
	}
	r.updateStates(true)
}

// persistMembers loads the stored members, and then saves each change until the context ends. It has its own goroutine, so that
// requests and probes never wait for the disk.
func (r *Relay) persistMembers(ctx context.Context, loaded chan<- struct{}) {
	r.loadMembers()
	close(loaded)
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
		text := r.encodeMembers()
		if text == nil || bytes.Equal(text, saved) {
			continue
		}
		if err := durable.ReplaceFile(r.memoryFile, text); err == nil {
			saved, logged = text, ""
		} else if err.Error() != logged {
			logged = err.Error()
			r.log.Error("can't save the cluster's member list; will retry", "error", err)
		}
		r.saveProblem.Store(new(logged))
	}
}

// encodeMembers returns nil while nothing has been learned.
func (r *Relay) encodeMembers() []byte {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if len(r.memberLists) == 0 {
		return nil
	}
	known := storedMembers{r.memberLists, map[string]identity{}}
	for _, n := range r.configured {
		known.Listed[n.url] = n.identity
	}
	text, _ := json.MarshalIndent(known, "", "  ")
	return append(text, '\n')
}
