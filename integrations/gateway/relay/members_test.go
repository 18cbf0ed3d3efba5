package relay

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"metad/integrations/gateway/background"
)

// says is a node's answer to a probe. The id of a node is its name's first byte.
type says struct {
	cluster, role  string
	index, version uint64
	assignment     uint64
	isStale        bool
	members        []*fakeNode
}

func (n *fakeNode) member() member {
	return member{uint64(n.name[0]), strings.TrimPrefix(n.URL, "https://")}
}

func (s says) at(nodes ...*fakeNode) {
	for _, n := range nodes {
		text, _ := json.Marshal(Status{Name: "hv1", Current: !s.isStale, Version: s.version, Members: mapSlice(s.members, (*fakeNode).member),
			Node: identity{s.cluster, n.member().ID, s.role, s.index}, Assignment: s.assignment, BarrierMs: new(uint32)})
		n.onProbe(plain(http.StatusOK, string(text)))
	}
}

func voters(cluster string, index uint64, nodes ...*fakeNode) says {
	s := says{cluster: cluster, role: voter, index: index, version: 10, members: nodes}
	s.at(nodes...)
	return s
}

func untilKnown(t *testing.T, r *Relay, states map[*fakeNode]string) {
	t.Helper()
	want, got := map[string]string{}, map[string]string{}
	for n, state := range states {
		want[n.URL] = state
	}
	defer func() {
		if t.Failed() {
			t.Log(got)
		}
	}()
	until(t, fmt.Sprint(want), func() bool {
		clear(got)
		for _, n := range r.Nodes() {
			got[n.URL] = n.State
		}
		return maps.Equal(got, want)
	})
}

// untilProbed returns after several more probes of the node.
func untilProbed(t *testing.T, r *Relay, index int) {
	for range 3 {
		after := time.Now()
		until(t, "a probe", func() bool {
			r.mutex.Lock()
			defer r.mutex.Unlock()
			return r.configured[index].lastStatusAt.After(after)
		})
	}
}

func relayWith(t *testing.T, change func(*Config), nodes ...*fakeNode) *Relay {
	config := configFor(nodes...)
	change(&config)
	r, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	r.limits = newRelay(t, nodes...).limits
	return r
}

func remembering(t *testing.T, file string, nodes ...*fakeNode) *Relay {
	r := relayWith(t, func(c *Config) { c.MemoryFile = file }, nodes...)
	r.limits.startTimeout = never
	run(t, r)
	return r
}

func untilStored(t *testing.T, r *Relay) {
	until(t, "the file", func() bool {
		text, _ := background.ReadFile(r.memoryFile)
		return len(text) > 0 && string(text) == string(r.encodeMembers())
	})
}

func TestAGatewayFollowsItsClusterOverARestart(t *testing.T) {
	all := startNodes(t, "a", "b", "c")
	a, b, c := all[0], all[1], all[2]
	file := filepath.Join(t.TempDir(), "new", "members.json")
	t.Run("first", func(t *testing.T) {
		voters("one", 1, a, b)
		r := remembering(t, file, a)
		untilKnown(t, r, map[*fakeNode]string{a: "current", b: "current"})
		a.onGuest(hang)
		poll := openGuest(t, r, web).send(get(longPoll))
		a.untilOpen(t, 1)
		// The removed node has not heard of it.
		voters("one", 2, b)
		poll.expect(200, "b")
		voters("one", 3, b, c)
		untilKnown(t, r, map[*fakeNode]string{a: "unused", b: "current", c: "current"})
		voters("one", 4, c)
		untilKnown(t, r, map[*fakeNode]string{a: "unused", c: "current"})
		untilStored(t, r)
	})
	a.crash()
	r := remembering(t, file, a)
	untilKnown(t, r, map[*fakeNode]string{a: "unused", c: "current"})
	equal(t, r.Nodes()[0].Problem, "it was removed from the cluster")
	openGuest(t, r, web).send(get("/")).expect(200, "c")
}

func TestAMemberThatIsDownKeepsItsAddress(t *testing.T) {
	a, b, r := twoNodes(t)
	r = newRelay(t, a)
	r.limits.downGrace = 0
	voters("one", 1, a, b)
	run(t, r)
	untilKnown(t, r, map[*fakeNode]string{a: "current", b: "current"})
	b.crash()
	until(t, "a warning", func() bool { return len(r.Warnings()) == 1 })
	contains(t, r.Warnings()[0], "can't open a new connection to "+b.URL)
	// Its peers miss it too, so the fault is not this gateway's.
	a.onProbe(plain(200, `{"name":"hv1","barrierMs":0,"current":true,"node":{"cluster":"one","id":97,"role":"voter","index":1},"members":[{"id":97},{"id":98}]}`))
	until(t, "no warning", func() bool { return len(r.Warnings()) == 0 })
	untilKnown(t, r, map[*fakeNode]string{a: "current", b: "down"})
}

func TestAnAddressOfTheFileWinsOverTheAdvertisedOne(t *testing.T) {
	all := startNodes(t, "a by NAT", "a", "b")
	nat, a, b := all[0], all[1], all[2]
	voters("one", 1, a, b).at(nat)
	r := newRelay(t, nat)
	run(t, r)
	untilKnown(t, r, map[*fakeNode]string{nat: "current", b: "current"})
	nat.crash()
	untilKnown(t, r, map[*fakeNode]string{nat: "unused", a: "current", b: "current"})
}

func TestOnlyTrustedAndCurrentNodesAreLearnedFrom(t *testing.T) {
	for name, s := range map[string]says{
		"invited": {role: invited}, "stale": {role: voter, isStale: true}, "fixed": {role: voter}, "preferred": {role: voter},
	} {
		t.Run(name, func(t *testing.T) {
			all := startNodes(t, "old", "a", "b")
			old, a, b := all[0], all[1], all[2]
			s.cluster, s.members = "one", []*fakeNode{a, b}
			s.at(a)
			r := relayWith(t, func(c *Config) {
				if c.HasFixedNodes = name == "fixed"; name == "preferred" {
					c.Nodes, c.Prefer = c.Nodes[:1], c.Nodes[1:]
				}
			}, old, a)
			run(t, r)
			untilProbed(t, r, 1)
			equal(t, len(r.Nodes()), 2)
		})
	}
}

func TestALearnedAddressIsNotUsedOnceAnInvitedLearnerHasIt(t *testing.T) {
	a, b, _ := twoNodes(t)
	voters("one", 1, a, b)
	says{cluster: "one", role: invited}.at(b)
	r := newRelay(t, a)
	run(t, r)
	untilKnown(t, r, map[*fakeNode]string{a: "current", b: "unused"})
}

func TestPreferredNodesComeFirstWhileTheyAreCurrent(t *testing.T) {
	for _, role := range []string{invited, learner} {
		a, site, _ := twoNodes(t)
		s := voters("one", 1, a)
		if s.role = role; role == learner {
			s = voters("one", 1, a, site)
			s.role = role
		}
		s.at(site)
		r := relayWith(t, func(c *Config) {
			if role == invited {
				c.Prefer = []string{site.URL}
			} else {
				c.Nodes = []string{site.URL}
			}
		}, a)
		run(t, r)
		untilKnown(t, r, map[*fakeNode]string{a: "current", site: "current"})
		chosen := func() (urls []string) {
			for i := range 50 {
				n, _ := r.healthiest(rankFor(NIC{MAC: fmt.Sprint(i)}), nil)
				urls = append(urls, n.url)
			}
			return slices.Compact(urls)
		}
		equal(t, fmt.Sprint(chosen()), "["+site.URL+"]")
		s.isStale = true
		s.at(site)
		untilKnown(t, r, map[*fakeNode]string{a: "current", site: "stale"})
		equal(t, fmt.Sprint(chosen()), "["+a.URL+"]")
	}
}

func TestOfSeveralClustersTheHighestVersionWins(t *testing.T) {
	all := startNodes(t, "a", "b", "c", "learner")
	a, b, c, l := all[0], all[1], all[2], all[3]
	says{cluster: "one", role: voter, index: 1, version: 10, members: all[:4]}.at(a, b, c)
	says{cluster: "one", role: learner, index: 1, version: 1 << 50, members: all[:4]}.at(l)
	file := filepath.Join(t.TempDir(), "members.json")
	restored := says{cluster: "two", role: voter, index: 1, version: 1 << 40, members: all[:1]}
	first := map[*fakeNode]string{a: "current", b: "current", c: "current", l: "current"}
	second := map[*fakeNode]string{a: "current", b: "unused", c: "unused", l: "unused"}
	t.Run("first", func(t *testing.T) {
		r := remembering(t, file, a)
		untilKnown(t, r, first)
		restored.at(a)
		untilKnown(t, r, second)
		contains(t, r.Warnings()[0], "the nodes belong to several clusters")
		equal(t, fmt.Sprint(r.findings().otherClusters), fmt.Sprint(slices.Sorted(slices.Values([]string{b.URL, c.URL}))))
		// An election is no reason to go back.
		restored.isStale = true
		restored.at(a)
		second[a] = "stale"
		untilKnown(t, r, second)
		untilStored(t, r)
	})
	// The choice was not stored, and the first cluster not forgotten.
	r := remembering(t, file, a)
	first[a] = "unused"
	untilKnown(t, r, first)
	equal(t, len(r.Warnings()), 0)
}

func TestASilentClusterIsLeftAfterItsGrace(t *testing.T) {
	a, b, r := twoNodes(t)
	says{cluster: "two", role: voter, version: 11, members: []*fakeNode{a}}.at(a)
	voters("one", 1, b)
	run(t, r)
	untilStates(t, r, "current", "unused")
	a.crash()
	untilStates(t, r, "down", "unused")
	openGuest(t, r, web).send(get("/")).expect(503, unavailable)
	r.mutex.Lock()
	r.clusterCurrentAt = time.Now().Add(-never)
	r.mutex.Unlock()
	untilStates(t, r, "unused", "current")
}

func TestTheFirstRequestWaitsForTheChoice(t *testing.T) {
	a, b, r := twoNodes(t)
	voters("one", 1, a)
	answer := make(chan struct{})
	says{cluster: "two", role: voter, version: 11, members: []*fakeNode{b}}.at(b)
	probe := b.probe
	b.onProbe(func(w http.ResponseWriter, r *http.Request) { <-answer; probe(w, r) })
	r.limits.startTimeout = never
	run(t, r)
	untilStates(t, r, "current", "unknown")
	read := openGuest(t, r, web).send(get("/"))
	untilProbed(t, r, 0)
	close(answer)
	read.expect(200, "b")
}

func TestAnOldConnectionDoesNotHideAnUntrustedCertificate(t *testing.T) {
	a := startNode(t, "a", protocol)
	var other *tls.Config
	a.TLS.GetConfigForClient = func(*tls.ClientHelloInfo) (config *tls.Config, err error) {
		a.update(func() { config = other })
		return config, nil
	}
	r := newRelay(t, a)
	r.limits.trialInterval = 10 * time.Millisecond
	a.onProbe(plain(200, `{"name":"hv1","barrierMs":0,"current":true,"restMs":3000}`))
	r.limits.maxExtraPause = 0
	run(t, r)
	untilStates(t, r, "current")
	stranger, _ := selfSigned(configFor().Key)
	a.update(func() { other = &tls.Config{Certificates: []tls.Certificate{*stranger}} })
	until(t, "a warning", func() bool { return len(r.Warnings()) == 1 })
	contains(t, r.Warnings()[0], "can't open a new connection to "+a.URL+": tls: failed to verify certificate")
	untilStates(t, r, "current")
	a.update(func() { other = nil })
	until(t, "no warning", func() bool { return len(r.Warnings()) == 0 })
	equal(t, r.metrics.handshakes.Load(), 1)
}

func TestABadMemoryCostsOnlyWhatItHad(t *testing.T) {
	for name, spoil := range map[string]func(string) error{
		"text": func(file string) error { return os.WriteFile(file, []byte("{\"clusters\":[{\"mem"), 0o600) },
		"nulls": func(file string) error {
			return os.WriteFile(file, []byte(`{"clusters":[null,{"members":[{"address":"a/b"}]}]}`), 0o600)
		},
		"FIFO":   func(file string) error { return syscall.Mkfifo(file, 0o600) },
		"device": func(file string) error { return os.Symlink("/dev/zero", file) },
		"folder": func(file string) error { return os.Mkdir(file, 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			a, b, _ := twoNodes(t)
			voters("one", 1, a, b)
			file := filepath.Join(t.TempDir(), "members.json")
			equal(t, spoil(file), nil)
			r := remembering(t, file, a)
			untilKnown(t, r, map[*fakeNode]string{a: "current", b: "current"})
			if name == "folder" {
				until(t, "a warning", func() bool { return len(r.Warnings()) == 1 })
				equal(t, os.Remove(file), nil)
				until(t, "no warning", func() bool { return len(r.Warnings()) == 0 })
			}
			untilStored(t, r)
		})
	}
}

// Members come and go, and the cluster is restored on one of them, while all former nodes go on answering.
func TestGuestsUseExactlyTheMembersOfTheLatestCluster(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			spare := startNodes(t, strings.Split("abcdefghijklmnop", "")...)
			listed := spare[:2]
			now := says{cluster: "first", role: voter, version: 1, members: slices.Clone(listed)}
			spare = spare[2:]
			file := filepath.Join(t.TempDir(), "members.json")
			for restart := range 3 {
				t.Run(fmt.Sprint(restart), func(t *testing.T) {
					now.at(now.members...)
					r := remembering(t, file, listed...)
					for range 5 {
						until(t, fmt.Sprint(now), func() bool {
							var used []string
							for _, n := range r.Nodes() {
								if n.State != "unused" {
									used = append(used, n.URL+" "+n.State)
								}
							}
							wanted := mapSlice(now.members, func(n *fakeNode) string { return n.URL + " current" })
							return slices.Equal(slices.Sorted(slices.Values(used)), slices.Sorted(slices.Values(wanted)))
						})
						untilStored(t, r)
						now.index++
						switch at := random.IntN(len(now.members)); {
						case random.IntN(5) == 0:
							now.cluster, now.version, now.members = fmt.Sprint("restored ", now.index), now.version+1, []*fakeNode{now.members[at]}
						case len(now.members) > 1 && random.IntN(2) == 0:
							now.members = slices.Delete(now.members, at, at+1)
						case len(spare) > 0:
							now.members, spare = append(now.members, spare[0]), spare[1:]
						}
						now.at(now.members...)
					}
				})
			}
		})
	}
}

func TestARemovedMachineStaysUnused(t *testing.T) {
	all := startNodes(t, "a", "b", "a again")
	a, b, again := all[0], all[1], all[2]
	old := voters("one", 1, a, b)
	r := newRelay(t, a, b)
	run(t, r)
	now := voters("one", 2, b)
	untilStates(t, r, "unused", "current")
	// It has not noticed its removal, and the member elects.
	now.isStale = true
	now.at(b)
	untilProbed(t, r, 1)
	untilProbed(t, r, 0)
	untilStates(t, r, "unused", "stale")
	// It has noticed.
	now.at(a)
	untilProbed(t, r, 0)
	untilStates(t, r, "unused", "stale")
	// Another machine gets its id.
	old.isStale = true
	old.at(a)
	voters("one", 3, b, again)
	untilStates(t, r, "unused", "current", "current")
}

func TestAClusterWithoutAQuorumKeepsItsGuestsOnlyForTheGrace(t *testing.T) {
	for _, role := range []string{voter, invited} {
		a, b, r := twoNodes(t)
		first := says{cluster: "one", role: voter, version: 11, members: []*fakeNode{a}}
		first.at(a)
		says{cluster: "two", role: role, version: 10, members: []*fakeNode{b}}.at(b)
		run(t, r)
		untilStates(t, r, "current", "unused")
		if first.isStale = true; role == voter {
			first.at(a)
			untilStates(t, r, "stale", "unused")
		} else {
			a.crash()
			untilStates(t, r, "down", "unused")
		}
		r.mutex.Lock()
		r.clusterCurrentAt = time.Now().Add(-never)
		r.mutex.Unlock()
		until(t, "the other cluster", func() bool { return r.Nodes()[1].State == "current" })
	}
}

func TestAFormerMemberGainsNoSayByBeingPreferred(t *testing.T) {
	a, site, _ := twoNodes(t)
	voters("one", 1, a, site)
	r := relayWith(t, func(c *Config) { c.Prefer = []string{site.URL} }, a)
	run(t, r)
	untilStates(t, r, "current", "current")
	says{cluster: "two", role: voter, version: 1 << 40, members: []*fakeNode{a}}.at(a)
	untilStates(t, r, "current", "unused")
	says{cluster: "lie", role: voter, version: 1 << 50, members: []*fakeNode{site}}.at(site)
	untilProbed(t, r, 1)
	untilStates(t, r, "current", "unused")
}

func TestANodeThatAloneRefusesTheKeyAndAMistypedPreferenceGetWarnings(t *testing.T) {
	all := startNodes(t, "a", "restored", "typo")
	voters("one", 1, all[0])
	all[1].onProbe(plain(401, "the key is unknown"))
	all[2].crash()
	r := relayWith(t, func(c *Config) { c.Nodes, c.Prefer = c.Nodes[:2], c.Nodes[2:] }, all...)
	r.limits.downGrace = 0
	run(t, r)
	until(t, "two warnings", func() bool { return len(r.Warnings()) == 2 })
	contains(t, r.Warnings()[0], all[1].URL+" refuses this gateway although other nodes accept it")
	contains(t, r.Warnings()[1], "the preferred node "+all[2].URL+" has never responded")
}

func TestAPreferredLearnerThatIsGoneGetsAWarning(t *testing.T) {
	a, site, _ := twoNodes(t)
	voters("one", 1, a)
	says{cluster: "one", role: invited}.at(site)
	r := relayWith(t, func(c *Config) { c.Prefer = []string{site.URL} }, a)
	r.limits.downGrace = 0
	run(t, r)
	untilStates(t, r, "current", "current")
	site.crash()
	until(t, "a warning", func() bool { return len(r.Warnings()) == 1 })
	contains(t, r.Warnings()[0], "the preferred learner "+site.URL+" no longer responds")
}

func TestNewListsDisturbNoLongPoll(t *testing.T) {
	a, site, _ := twoNodes(t)
	voters("one", 1, a)
	says{cluster: "one", role: invited}.at(site)
	r := newRelay(t, a)
	run(t, r)
	untilStates(t, r, "current")
	g, answer := openGuest(t, r, web), make(chan struct{})
	a.onGuest(func(w http.ResponseWriter, r *http.Request) { <-answer; confirmed(200, "a")(w, r) })
	// Without a version, it can't move.
	staying := g.send(get("/?wait=true"))
	a.untilOpen(t, 1)

	r.UpdateNodeLists(relayWith(t, func(c *Config) { c.Prefer = []string{site.URL} }, a))
	untilStates(t, r, "current", "current")
	g.send(get("/")).expect(200, "b")
	close(answer)
	staying.expect(200, "a")

	site.onGuest(hang)
	moving := g.send(get(longPoll))
	site.untilOpen(t, 1)
	r.UpdateNodeLists(newRelay(t, a))
	moving.expect(200, "a")
	untilStates(t, r, "current")
}

func TestALostClusterDoesNotDelayTheRestoredOne(t *testing.T) {
	for name, fate := range map[string]func(*fakeNode){
		"crashed": (*fakeNode).crash, "hung": func(n *fakeNode) { n.onAll(hang) }, "alive": func(*fakeNode) {},
	} {
		for _, isFixed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", isFixed), func(t *testing.T) {
				all := startNodes(t, "a", "b", "c", "d")
				voters("lost", 9, all[:2]...)
				r := relayWith(t, func(c *Config) { c.HasFixedNodes, c.Prefer = isFixed, c.Nodes[1:] }, all[:2]...)
				run(t, r)
				untilStates(t, r, "current", "current")
				fate(all[0])
				fate(all[1])
				says{cluster: "restored", role: voter, index: 1, version: 1 << 40, members: all[2:]}.at(all[2:]...)

				// The grace of the lost cluster never ends in this test.
				r.UpdateNodeLists(relayWith(t, func(c *Config) { c.Prefer = []string{all[1].URL} }, all[2]))
				want := map[*fakeNode]string{all[1]: "unused", all[2]: "current"}
				if !isFixed {
					want[all[0]], want[all[3]] = "unused", "current"
				}
				untilKnown(t, r, want)
				openGuest(t, r, web).send(get("/")).expect(200, "c")
				if name == "crashed" {
					until(t, "a reason that fits a dead node", func() bool {
						return strings.Contains(fmt.Sprint(r.Nodes()), "it does not respond, and was last seen in another cluster")
					})
				}
			})
		}
	}
}
