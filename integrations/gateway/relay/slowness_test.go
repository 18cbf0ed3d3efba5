package relay

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// verdictChanges returns the seconds at which the verdict on the first node changes within an hour. `delays` returns each node's
// delay in milliseconds, negative while the first node is stale. The seed varies the delays by 20% and the heartbeats by 200 ms.
func verdictChanges(seed uint64, delays func(second int, isSlow bool) []int) (changes []int) {
	random := rand.New(rand.NewPCG(seed, 0))
	var s slowness
	for second := range 3600 {
		all := mapSlice(delays(second, s.isSlow), func(ms int) time.Duration {
			return time.Duration(ms*(800+random.IntN(400))) * time.Microsecond
		})
		own := all[0].Abs()
		next := s.after(time.Unix(int64(second), random.Int64N(2e8)), own, baselineOf(own, all[1:]), all[0] < 0)
		if next.isSlow != s.isSlow {
			changes = append(changes, second)
		}
		s = next
	}
	return changes
}

func TestOnlyALastingAndLargeDifferenceMakesANodeSlow(t *testing.T) {
	for name, c := range map[string]struct {
		// The first node's delay from each second on, the delays of the others, and the earliest second of each change.
		own             map[int]int
		others, changes []int
	}{
		"a slow disk":                {map[int]int{0: 2, 100: 200, 200: 2}, []int{1, 2}, []int{104, 209}},
		"one of two nodes":           {map[int]int{0: 2, 100: 200}, []int{1}, []int{104}},
		"often stale":                {map[int]int{0: 2, 100: -4000, 102: 4000, 103: -4000, 105: 4000, 106: -4000}, []int{1, 2}, []int{105}},
		"a distant node recovers":    {map[int]int{0: 40, 100: 400, 200: 40}, []int{1, 2}, []int{104, 259}},
		"a few milliseconds":         {map[int]int{0: 30}, []int{1, 1}, nil},
		"stalls":                     {map[int]int{0: 2, 100: 3000, 104: 2, 110: 3000, 114: 2}, []int{1, 2}, nil},
		"outages":                    {map[int]int{0: 2, 98: 3000, 100: -3000, 130: 3000, 134: 2, 200: -3000, 230: 3000, 234: 2}, []int{1, 2}, nil},
		"equally slow nodes":         {map[int]int{0: 800}, []int{400, 800}, nil},
		"only the leader is fast":    {map[int]int{0: 200}, []int{1, 200}, nil},
		"a learner, with far voters": {map[int]int{0: 150}, []int{150, 152, 152}, nil},
		"the only node":              {map[int]int{0: 3000}, nil, nil},
	} {
		for seed := range uint64(20) {
			own := 0
			got := verdictChanges(seed, func(second int, _ bool) []int {
				if next, ok := c.own[second]; ok {
					own = next
				}
				return append([]int{own}, c.others...)
			})
			if !slices.EqualFunc(got, c.changes, func(at, earliest int) bool { return at == earliest || at == earliest+1 }) {
				t.Errorf("%s, seed %d: got changes at %v, want %v", name, seed, got, c.changes)
			}
		}
	}
}

func TestAFormerLeaderIsMarkedSoonAfterTheOthersRecover(t *testing.T) {
	// All nodes are slow until second 110. The first one recovers just after the others, or never.
	for recoversAt, want := range map[int][]int{112: nil, 3600: {112}} {
		for seed := range uint64(20) {
			got := verdictChanges(seed, func(second int, _ bool) []int {
				switch {
				case second < 100 || second >= recoversAt:
					return []int{2, 2, 2}
				case second < 110:
					return []int{800, 800, 800}
				}
				return []int{800, 2, 2}
			})
			if !slices.Equal(got, want) {
				t.Errorf("recovery at %d, seed %d: got changes at %v, want %v", recoversAt, seed, got, want)
			}
		}
	}
}

func TestTheVerdictDoesNotFlap(t *testing.T) {
	for seed := range uint64(20) {
		if got := verdictChanges(seed, func(int, bool) []int { return []int{52, 1, 2} }); len(got) > 1 {
			t.Errorf("seed %d: a node at the threshold changed at %v", seed, got)
		}
		got := verdictChanges(seed, func(_ int, isSlow bool) []int {
			if isSlow {
				return []int{2, 1, 2}
			}
			return []int{500, 1, 2}
		})
		// The guests try the node again after each maxRecovery.
		if len(got) < 40 || len(got) > 52 {
			t.Errorf("seed %d: a node that is slow only with guests changed at %v", seed, got)
		}
	}
}

// observeCluster passes one heartbeat of each node to a relay every second, and returns the nodes that are marked as slow after
// each second. `delayMs` returns a node's barrier time.
func observeCluster(t *testing.T, size, seconds int, delayMs func(second, node int, isSlow bool) int) (marked [][]int) {
	var nodes []*fakeNode
	for range size {
		nodes = append(nodes, startNode(t, "a", protocol))
	}
	r := newRelay(t, nodes...)
	for second := range seconds {
		r.now = func() time.Time { return time.Unix(int64(second), 0) }
		var slow []int
		for i, n := range r.configured {
			n.roundTrip = time.Millisecond
			r.setState(n, resultOf(Status{Name: "hv1", Current: true, BarrierMs: new(uint32(delayMs(second, i, n.slowness.isSlow)))}))
			if n.state.Load().isSlow {
				slow = append(slow, i)
			}
		}
		marked = append(marked, slow)
	}
	return marked
}

func TestTwoNodesStayInUseWhenLoadMakesNodesSlow(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		busyMs := make([]int, 3+random.IntN(5))
		marked := observeCluster(t, len(busyMs), 600, func(second, node int, isSlow bool) int {
			if second%30 == 0 {
				busyMs[node] = 20 << random.IntN(7)
			}
			if isSlow {
				return 2
			}
			return busyMs[node]
		})
		if most := slices.Max(mapSlice(marked, func(slow []int) int { return len(slow) })); most == 0 || most > len(busyMs)-2 {
			t.Errorf("seed %d: up to %d of %d nodes were marked as slow", seed, most, len(busyMs))
		}
	}
}

func TestDistantNodesDoNotKeepGuestsOnASlowNearbyNode(t *testing.T) {
	// The fault is constant, or pauses too often for the distant nodes to recover.
	for _, slowSeconds := range []int{11, 8} {
		marked := observeCluster(t, 5, 200, func(second, node int, _ bool) int {
			if node == 0 && second >= 100 && (second-100)%11 < slowSeconds {
				return 800
			}
			return []int{2, 2, 100, 100, 100}[node]
		})
		isUnmarked := func(slow []int) bool { return !slices.Contains(slow, 0) }
		if !slices.Equal(marked[99], []int{2, 3, 4}) || slices.ContainsFunc(marked[105:], isUnmarked) {
			t.Errorf("slow for %d of 11 seconds: got the slow nodes %v", slowSeconds, marked[99:])
		}
	}
}

func TestASecondSlowNodeIsMarkedOnceTheFirstHasRecovered(t *testing.T) {
	marked := observeCluster(t, 3, 120, func(second, node int, _ bool) int {
		if node == second/100 {
			return 800
		}
		return 2
	})
	if !slices.Equal(marked[108], []int{0}) || !slices.Equal(marked[112], []int{1}) {
		t.Errorf("got the slow nodes %v", marked[99:])
	}
}
