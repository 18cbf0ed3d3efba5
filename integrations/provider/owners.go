package provider

import (
	"fmt"
	"path"
	"slices"
	"sync"
)

// This file keeps two resources of one plan from overwriting or deleting each other's content. See `owners`.

// A tree is a namespace of the cluster in which a resource can own something. The conditions of a batch use the same names.
const (
	inData      = "data"
	inHosts     = "host"
	inProfiles  = "profile"
	inRanges    = "range"
	inNetworks  = "network"
	inAddresses = "address"
)

// place is something in the cluster that only one resource may own: a data path, a host, a profile, a range, a network or an
// address. Its name is canonical.
type place struct {
	tree, name string
}

// above returns the places that contain this one.
func (p place) above() (places []place) {
	if p.tree == inData {
		for up := path.Dir(p.name); len(up) > 1; up = path.Dir(up) {
			places = append(places, place{inData, up})
		}
	}
	return places
}

func (p place) overlaps(other place) bool {
	return p == other || slices.Contains(p.above(), other) || slices.Contains(other.above(), p)
}

func (p place) String() string {
	if p.tree == inData {
		return p.name
	}
	return fmt.Sprintf("the %s %q", p.tree, p.name)
}

// owner is one resource of a plan or an apply. Messages name it by its key, because OpenTofu never tells a provider its label.
type owner struct {
	// before and after name the resource in messages. They differ if its key changes.
	before, after string
	// prior is its state; nil for a new resource.
	prior object
	// advice tells the user how the resource can give up its places without deleting them.
	advice string
	// removing is nil until the resource's removal starts, and is closed when the removal ends.
	removing   chan struct{}
	hasRemoved bool
}

// placeIndex finds the owners whose places overlap with a given one.
type placeIndex struct {
	// `at` has the owners of each place. `below` has the owners of the paths below it.
	at, below map[place][]*owner
}

func newPlaceIndex() placeIndex {
	return placeIndex{map[place][]*owner{}, map[place][]*owner{}}
}

func (index placeIndex) add(places []place, by *owner) {
	for _, p := range places {
		index.at[p] = append(index.at[p], by)
		for _, up := range p.above() {
			index.below[up] = append(index.below[up], by)
		}
	}
}

// find returns the first of `places` that overlaps a place of an owner for which `matches` is true, and that owner. The owner
// is nil if there is no overlap.
func (index placeIndex) find(places []place, matches func(*owner) bool) (place, *owner) {
	for _, p := range places {
		lists := [][]*owner{index.at[p], index.below[p]}
		for _, up := range p.above() {
			lists = append(lists, index.at[up])
		}
		for _, list := range lists {
			if i := slices.IndexFunc(list, matches); i >= 0 {
				return p, list[i]
			}
		}
	}
	return place{}, nil
}

// owners detects conflicts between the resources of one plan or apply. It records which places each resource claims (names in
// its configuration), and which it removes.
//
// OpenTofu plans resources in any order, and never says that a plan is complete. So each resource is checked against all
// earlier ones, and the later resource of a conflict fails the plan.
//
// A handover, where one resource removes a place that another claims, is refused. It can't be carried out safely: the apply
// runs in a new process that is not told about unchanged resources, so a removal could not know that it must keep the data.
//
// An apply plans each creation and update again. So it makes the same checks for the places that were unknown in the plan.
type owners struct {
	mutex                       sync.Mutex
	claimed, removed, refreshed placeIndex
	byCorrelationID             map[string]*owner
	// omitsInstanceID has the names of the hosts whose configuration file sets no instance_id; see ignoresAll.
	omitsInstanceID sync.Map
	// failure says why a write will fail, and remover is a resource that removes something. A plan with both is refused,
	// because its apply would delete something and then fail.
	failure error
	remover *owner
}

func newOwners() *owners {
	return &owners{claimed: newPlaceIndex(), removed: newPlaceIndex(), refreshed: newPlaceIndex(), byCorrelationID: map[string]*owner{}}
}

// ownerOf returns the owner with this correlation id. If there is none yet, it registers and returns `fresh`.
func (o *owners) ownerOf(correlationID string, fresh *owner) *owner {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.byCorrelationID[correlationID] == nil {
		o.byCorrelationID[correlationID] = fresh
	}
	return o.byCorrelationID[correlationID]
}

// claim records the places that a configuration specifies. It fails if another resource claims one of them, or plans to remove one.
// The places stay recorded even then, so that nothing removes them. If such a removal is already running, claim waits for its end.
func (o *owners) claim(places []place, by *owner) error {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.claimed.add(places, by)
	if p, other := o.claimed.find(places, func(other *owner) bool { return other != by }); other != nil {
		advice := "Manage it in only one resource"
		if p.tree == inData {
			advice = "Put this data into one resource, or use paths that do not overlap"
		}
		return fmt.Errorf("%s overlaps with %s of another resource, so the two resources would overwrite each other on each apply. %s", p, other.after, advice)
	}
	for {
		p, other := o.removed.find(places, func(other *owner) bool { return other != by && !other.hasRemoved })
		if other == nil {
			return nil
		}
		removing := other.removing
		if removing == nil {
			return handoverError(p, other, by)
		}
		o.mutex.Unlock()
		<-removing
		o.mutex.Lock()
	}
}

// planRemoval records places that an apply would empty.
func (o *owners) planRemoval(places []place, by *owner) error {
	if len(places) == 0 {
		return nil
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if err := o.addRemoval(places, by); err != nil {
		return err
	}
	o.remover = by
	return o.checkRemovalWithFailure()
}

// beginRemoval records that a write is about to empty the places. The caller must call `end` after that write.
func (o *owners) beginRemoval(places []place, by *owner) (end func(), err error) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if err := o.addRemoval(places, by); err != nil {
		return nil, err
	}
	by.removing = make(chan struct{})
	return func() {
		o.mutex.Lock()
		defer o.mutex.Unlock()
		by.hasRemoved = true
		close(by.removing)
	}, nil
}

func (o *owners) addRemoval(places []place, by *owner) error {
	if p, other := o.claimed.find(places, func(other *owner) bool { return other != by }); other != nil {
		return handoverError(p, by, other)
	}
	o.removed.add(places, by)
	return nil
}

func handoverError(p place, from, to *owner) error {
	cause := fmt.Sprintf("the apply would delete it along with %s, although %s now manages it", from.before, to.after)
	if from.before == to.after {
		cause = "the apply would delete it with the old resource, although the new resource manages it"
	}
	return fmt.Errorf("%s passes from one resource to another, and %s. Nothing was written. %s", p, cause, from.advice)
}

// recordFailure records that the preview of a write has failed. It returns an error only if the plan also removes something. Any
// other plan loses nothing if its apply fails, and the place may be free by then.
func (o *owners) recordFailure(by *owner, cause error) error {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.failure = fmt.Errorf("the apply would fail for %s: %w", by.after, cause)
	return o.checkRemovalWithFailure()
}

func (o *owners) checkRemovalWithFailure() error {
	if o.failure == nil || o.remover == nil {
		return nil
	}
	return fmt.Errorf("%w.\n\nThe plan is refused, because it also removes %s, or a part of it, and the apply could fail after that removal", o.failure, o.remover.before)
}

// recordRefreshed records the places of a resource that is refreshed.
func (o *owners) recordRefreshed(places []place) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.refreshed.add(places, &owner{})
}

// isAnyRefreshed tells whether a refreshed resource owns one of the places. That is the only way to recognize a tainted resource,
// which OpenTofu plans like a new one. In an apply it is always false, because an apply refreshes nothing.
func (o *owners) isAnyRefreshed(places []place) bool {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	_, found := o.refreshed.find(places, func(*owner) bool { return true })
	return found != nil
}
