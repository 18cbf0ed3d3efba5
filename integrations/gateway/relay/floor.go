package relay

import (
	"slices"
	"sync"
)

// This file remembers what each NIC has got, so that no node can take it back in time. consistency.go applies that.

// The gateway remembers the floors of this many NICs without a port. A VM gets a new port at each start.
const maxIdleMarks = 10_000

// highWaterMark is what a NIC has got from one cluster. The versions of two clusters can't be compared.
type highWaterMark struct {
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

// predatesHostChange tells whether the response is from before the NIC got its present host, or lost its last one.
func (m highWaterMark) predatesHostChange(resp *response) bool {
	if resp.version() < m.hostSince {
		return true
	}
	// hostSince may be too low, so compare the hosts too. A different host in a newer response is the next host, not a previous one.
	isHostKnown := m.hostSeenAt > 0
	isNewer := resp.version() > m.hostSeenAt
	hasOtherHost := resp.Header.Get(hostHeader) != m.host
	return isHostKnown && hasOtherHost && !isNewer
}

// nicMarks has the floors of one NIC. It is safe for concurrent use.
type nicMarks struct {
	mutex sync.Mutex
	// The least recently used comes first.
	list []highWaterMark
	// The open ports of the NIC. markTable.mutex guards it.
	ports int
}

func (m *nicMarks) of(cluster string) highWaterMark {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if i := m.indexOf(cluster); i >= 0 {
		return m.list[i]
	}
	return highWaterMark{cluster: cluster}
}

func (m *nicMarks) indexOf(cluster string) int {
	return slices.IndexFunc(m.list, func(one highWaterMark) bool { return one.cluster == cluster })
}

// recent returns the floor in the cluster that has answered last.
func (m *nicMarks) recent() highWaterMark {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if len(m.list) == 0 {
		return highWaterMark{}
	}
	return m.list[len(m.list)-1]
}

func (m *nicMarks) update(cluster string, change func(*highWaterMark)) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	one := highWaterMark{cluster: cluster}
	if i := m.indexOf(cluster); i >= 0 {
		one = m.list[i]
		m.list = slices.Delete(m.list, i, i+1)
	} else if len(m.list) == maxClusters {
		m.list = slices.Delete(m.list, 0, 1)
	}
	m.list = append(m.list, one)
	change(&m.list[len(m.list)-1])
}

// raise notes a response that shows a state. Call it before the guest gets any of it.
func (m *nicMarks) raise(resp *response) {
	version := resp.version()
	m.update(resp.source.cluster, func(one *highWaterMark) {
		one.version, one.latest = max(one.version, version), version
		if version >= one.hostSeenAt {
			one.host, one.hostSeenAt = resp.Header.Get(hostHeader), version
			one.hostSince = max(one.hostSince, parseVersion(resp.Header.Get(sinceHeader)))
		}
	})
}

// raiseTo notes an event of a stream. If the NIC had no host when the stream opened, any event may show its first one.
func (m *nicMarks) raiseTo(stream *response, version uint64) {
	m.update(stream.source.cluster, func(one *highWaterMark) {
		one.version, one.latest = max(one.version, version), version
		if one.host == "" && version > stream.version() {
			one.hostSince = max(one.hostSince, version)
		}
	})
}

// discard forgets a floor that is above the cluster's newest version, unless another request has already replaced it.
func (m *nicMarks) discard(wrong highWaterMark) {
	m.update(wrong.cluster, func(one *highWaterMark) {
		if one.version >= wrong.version {
			*one = highWaterMark{cluster: wrong.cluster}
		}
	})
}

// markTable has the floors of all NICs, by their names. Its zero value is empty.
type markTable struct {
	mutex sync.Mutex
	byNIC map[string]*nicMarks
	// The NICs without a port, the oldest first.
	idle []string
}

// acquire returns the floors for a new port, and the function that the port calls when it closes.
func (t *markTable) acquire(nic string) (m *nicMarks, release func()) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.byNIC == nil {
		t.byNIC = map[string]*nicMarks{}
	}
	if m = t.byNIC[nic]; m == nil {
		m = new(nicMarks)
		t.byNIC[nic] = m
	} else {
		t.idle = slices.DeleteFunc(t.idle, func(other string) bool { return other == nic })
	}
	m.ports++
	return m, sync.OnceFunc(func() {
		t.mutex.Lock()
		defer t.mutex.Unlock()
		if m.ports--; m.ports == 0 {
			t.idle = append(t.idle, nic)
		}
		if len(t.idle) > maxIdleMarks {
			delete(t.byNIC, t.idle[0])
			t.idle = t.idle[1:]
		}
	})
}
