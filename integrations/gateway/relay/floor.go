package relay

import (
	"slices"
	"sync"
)

// This file remembers what each NIC has got, so that no node can take it back in time. consistency.go applies that.

// The gateway remembers the floors of this many NICs without a port. A VM gets a new port at each start.
const maxIdleFloors = 10_000

// floor is what a NIC has got from one cluster. The versions of two clusters can't be compared.
type floor struct {
	cluster string
	// The highest version.
	version uint64
	// The version of the latest response. It is lower after the floor has given way.
	latest uint64
	// The NIC's host, or "", as of the version hostSeenAt. The host has had the NIC since the version hostSince. Nodes before
	// 0.8.0 don't tell that, so it may be too low.
	host                  string
	hostSeenAt, hostSince uint64
}

// hasEarlierHost tells whether the response is from before the NIC got its present host, or lost its last one.
func (f floor) hasEarlierHost(resp *response) bool {
	return resp.version() < f.hostSince || resp.version() <= f.hostSeenAt && f.hostSeenAt > 0 && resp.Header.Get(hostHeader) != f.host
}

// floors has the floors of one NIC. It is safe for concurrent use.
type floors struct {
	mutex sync.Mutex
	// The least recently used comes first.
	list []floor
	// The open ports of the NIC. floorTable.mutex guards it.
	ports int
}

func (f *floors) of(cluster string) floor {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if i := f.indexOf(cluster); i >= 0 {
		return f.list[i]
	}
	return floor{cluster: cluster}
}

func (f *floors) indexOf(cluster string) int {
	return slices.IndexFunc(f.list, func(one floor) bool { return one.cluster == cluster })
}

// recent returns the floor in the cluster that has answered last.
func (f *floors) recent() floor {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if len(f.list) == 0 {
		return floor{}
	}
	return f.list[len(f.list)-1]
}

func (f *floors) update(cluster string, change func(*floor)) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	one := floor{cluster: cluster}
	if i := f.indexOf(cluster); i >= 0 {
		one = f.list[i]
		f.list = slices.Delete(f.list, i, i+1)
	} else if len(f.list) == maxClusters {
		f.list = slices.Delete(f.list, 0, 1)
	}
	f.list = append(f.list, one)
	change(&f.list[len(f.list)-1])
}

// raise notes a response that shows a state. Call it before the guest gets any of it.
func (f *floors) raise(resp *response) {
	version := resp.version()
	f.update(resp.source.cluster, func(one *floor) {
		one.version, one.latest = max(one.version, version), version
		if version >= one.hostSeenAt {
			one.host, one.hostSeenAt = resp.Header.Get(hostHeader), version
			one.hostSince = max(one.hostSince, parseVersion(resp.Header.Get(sinceHeader)))
		}
	})
}

// raiseTo notes an event of a stream. If the NIC had no host when the stream opened, any event may show its first one.
func (f *floors) raiseTo(stream *response, version uint64) {
	f.update(stream.source.cluster, func(one *floor) {
		one.version, one.latest = max(one.version, version), version
		if one.host == "" && version > stream.version() {
			one.hostSince = max(one.hostSince, version)
		}
	})
}

// refute forgets a floor that is above the cluster's newest version, unless another request has already replaced it.
func (f *floors) refute(wrong floor) {
	f.update(wrong.cluster, func(one *floor) {
		if one.version >= wrong.version {
			*one = floor{cluster: wrong.cluster}
		}
	})
}

// floorTable has the floors of all NICs, by their names. Its zero value is empty.
type floorTable struct {
	mutex sync.Mutex
	byNIC map[string]*floors
	// The NICs without a port, the oldest first.
	idle []string
}

// acquire returns the floors for a new port, and the function that the port calls when it closes.
func (t *floorTable) acquire(nic string) (f *floors, release func()) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.byNIC == nil {
		t.byNIC = map[string]*floors{}
	}
	if f = t.byNIC[nic]; f == nil {
		f = new(floors)
		t.byNIC[nic] = f
	} else {
		t.idle = slices.DeleteFunc(t.idle, func(other string) bool { return other == nic })
	}
	f.ports++
	return f, sync.OnceFunc(func() {
		t.mutex.Lock()
		defer t.mutex.Unlock()
		if f.ports--; f.ports == 0 {
			t.idle = append(t.idle, nic)
		}
		if len(t.idle) > maxIdleFloors {
			delete(t.byNIC, t.idle[0])
			t.idle = t.idle[1:]
		}
	})
}
