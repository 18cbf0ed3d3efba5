// Package assignment applies the networks that an admin has given this gateway in the cluster. It decides which assignment
// applies, stores it, and tells which tap it puts into which network.
package assignment

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"metad/integrations/gateway/background"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

// A disk that is slow for less than this is not worth a warning.
const hangGrace = 10 * time.Second

// Follower follows the assignments that the nodes offer. It is not safe for concurrent use.
type Follower struct {
	// IsDryRun keeps it from writing its files.
	IsDryRun bool
	file     *config.Config
	files    Files
	disk     background.Task[stored]
	// When the disk last had no work left.
	idleAt time.Time
	// An assignment is first offered, then accepted, and becomes the table once it is on disk. `accepted` is nil until the files
	// have been read.
	offered, accepted *relay.Assignment
	table             *table
	waiting           []string
	lost              []config.Network
	bindings          bindings
}

// NewFollower reads no file yet.
func NewFollower(file *config.Config, files Files) *Follower {
	return &Follower{file: file, files: files, table: newTable(&relay.Assignment{}, file), idleAt: time.Now()}
}

// Offer takes effect at the next Sync. The devices for that must be read after this call, or an old tap could pass as new.
func (f *Follower) Offer(a *relay.Assignment) {
	f.offered = a
}

// Sync returns the places of the taps on managed bridges, by index. If the disk takes longer than `timeout`, or fails, the last
// assignment stays in force until a later call.
func (f *Follower) Sync(devices *topology.Topology, timeout time.Duration) (places map[int]discovery.Place) {
	if f.accepted == nil && !f.load(timeout) {
		return nil
	}
	// Bind new taps by the old table first: they are older than the offer.
	f.bindings, places = f.bindings.place(devices, f.table)
	if f.offered != nil {
		f.consider(f.offered)
		f.offered = nil
	}
	next := stored{assignment: f.accepted, bindings: f.bindings}
	if !f.IsDryRun {
		next = f.save(next, timeout)
	}
	if next.assignment != f.table.Assignment {
		f.table = newTable(next.assignment, f.file)
		f.bindings, places = f.bindings.place(devices, f.table)
	}
	return places
}

// Forget makes the next Sync treat a tap as new, so that earlier handovers no longer hold it.
func (f *Follower) Forget(index int) {
	f.bindings = maps.Clone(f.bindings)
	maps.DeleteFunc(f.bindings, func(_ string, b binding) bool { return b.Index == index })
}

func (f *Follower) load(timeout time.Duration) (isLoaded bool) {
	f.disk.Run(timeout, func(last stored) stored {
		if last.assignment != nil {
			return last
		}
		return f.files.load(f.file)
	})
	if last := f.disk.Last; last.assignment != nil {
		f.accepted, f.bindings, f.table = last.assignment, last.bindings, newTable(last.assignment, f.file)
	}
	return f.accepted != nil
}

// save returns the state that is on disk by now.
func (f *Follower) save(next stored, timeout time.Duration) stored {
	f.disk.Run(timeout, func(last stored) stored { return f.files.save(f.file.Name, last, next) })
	if !f.disk.IsStuck() {
		f.idleAt = time.Now()
	}
	return f.disk.Last
}

func (f *Follower) consider(offer *relay.Assignment) {
	f.waiting, f.lost = nil, nil
	switch have := f.accepted; {
	case have.Cluster == "" || have.Cluster == offer.Cluster:
		if offer.Revision <= have.Revision {
			return
		}
	case offer.Replaces != have.Cluster:
		// A restored backup may give a segment back to its former tenant, or be missing the newest tenants.
		if f.waiting = slices.Concat(onlyIn(have, offer, "the cluster lacks "), onlyIn(offer, have, "the cluster adds ")); f.waiting != nil {
			offered := partsOf(offer)
			for _, entry := range have.Networks {
				if !offered[describe(entry)] && entry.Check() == nil {
					f.lost = append(f.lost, entry.Network)
				}
			}
			return
		}
	}
	f.accepted = offer
}

// onlyIn returns a sentence for each part of `a` that `other` does not have.
func onlyIn(a, other *relay.Assignment, prefix string) (sentences []string) {
	others := partsOf(other)
	for part := range partsOf(a) {
		if !others[part] {
			sentences = append(sentences, prefix+part)
		}
	}
	slices.Sort(sentences)
	return sentences
}

func partsOf(a *relay.Assignment) map[string]bool {
	parts := map[string]bool{}
	for _, entry := range a.Networks {
		parts[describe(entry)] = true
	}
	for _, url := range a.Prefer {
		parts["the preferred node "+url] = true
	}
	return parts
}

// Current returns the assignment by which Sync has placed the taps, including its refused parts.
func (f *Follower) Current() *relay.Assignment {
	return f.table.Assignment
}

// Applied describes that assignment for the nodes.
func (f *Follower) Applied(devices *topology.Topology) relay.Applied {
	return relay.Applied{Cluster: f.table.Cluster, Revision: f.table.Revision, Waiting: f.waiting, Refused: f.table.refused(devices), Lost: f.lost}
}

// Err tells why the files can't be read or written.
func (f *Follower) Err() error {
	err := f.disk.Last.err
	if f.disk.IsStuck() && time.Since(f.idleAt) > hangGrace {
		err = fmt.Errorf("the file system hangs in %s or %s", f.files.Assignment, f.files.Bindings)
	}
	if err != nil {
		return fmt.Errorf("can't load or save the gateway's assignment, so changes from the cluster are not applied: %w", err)
	}
	return nil
}
