package relay

import (
	"slices"
	"sync"
)

// This file tracks each NIC's high-water mark: the highest version that the NIC has received. consistency.go uses the marks to
// keep reads monotonic.

// The gateway keeps the marks of this many NICs that have no open port, because a VM gets a new port each time it starts.
const maxIdleMarks = 10_000

// highWaterMark records what a NIC has received from one cluster. Versions of different clusters are not comparable.
type highWaterMark struct {
	cluster string
	// The highest version that the NIC has received.
	version uint64
	// The version of the latest response. It is lower than `version` after the gateway has fallen back to older data.
	latest uint64
	// `host` is the NIC's host, or "", as of the version hostSeenAt. The NIC has belonged to that host since the version
	// hostSince. A node does not report when a NIC lost its host, so hostSince may be too low.
	host                  string
	hostSeenAt, hostSince uint64
}

// predatesHostChange tells whether the response is from before the NIC was given to its current host, or removed from its last
// host. Such a response may contain a previous host's data.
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

// nicMarks holds the high-water marks of one NIC, one for each cluster. It is safe for concurrent use.
type nicMarks struct {
	mutex sync.Mutex
	// The least recently used mark comes first.
	list []highWaterMark
	// The number of open ports of the NIC. It is guarded by markTable.mutex.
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

// recent returns the mark for the cluster that responded most recently.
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

// raise records a response for which showsState is true. Call it before sending any part of the response to the guest.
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

// raiseTo records an event of a stream. If the NIC had no host when the stream opened, any event may contain the data of its
// first host.
func (m *nicMarks) raiseTo(stream *response, version uint64) {
	m.update(stream.source.cluster, func(one *highWaterMark) {
		one.version, one.latest = max(one.version, version), version
		if one.host == "" && version > stream.version() {
			one.hostSince = max(one.hostSince, version)
		}
	})
}

// discard resets a mark that is above the cluster's newest version, unless another request has already replaced that mark.
func (m *nicMarks) discard(wrong highWaterMark) {
	m.update(wrong.cluster, func(one *highWaterMark) {
		if one.version >= wrong.version {
			*one = highWaterMark{cluster: wrong.cluster}
		}
	})
}

// markTable holds the high-water marks of all NICs, by NIC name. Its zero value is an empty table.
type markTable struct {
	mutex sync.Mutex
	byNIC map[string]*nicMarks
	// The NICs without a port, the oldest first.
	idle []string
}

// acquire returns the NIC's marks for a new port, and a function that the port must call when it closes.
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
