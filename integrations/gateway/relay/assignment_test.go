package relay

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// assigns makes the node announce a revision, and answer the query with the body.
func (s says) assigns(n *fakeNode, revision uint64, body string) {
	n.onGuest(plain(http.StatusOK, body))
	s.assignment = revision
	s.at(n)
}

func assignmentText(cluster string, revision uint64, networks int) string {
	text, _ := json.Marshal(Assignment{Cluster: cluster, Revision: revision, Networks: make([]AssignedNetwork, networks)})
	return string(text)
}

func nextOffer(t *testing.T, r *Relay) string {
	until(t, "an offer", func() bool { return len(r.Offers()) > 0 })
	offer := <-r.Offers()
	return fmt.Sprint(offer.Cluster, " ", offer.Revision, " ", len(offer.Networks))
}

func TestOnlyATrustedCurrentNodeOfTheClusterInUseAssigns(t *testing.T) {
	all := startNodes(t, "a", "stale", "invited", "other", "removed", "preferred")
	one := voters("one", 2, all[:2]...)
	for i, s := range []says{
		{cluster: "one", role: voter, index: 2, isStale: true}, {cluster: "one", role: invited}, {cluster: "old", role: voter, members: all[3:4]},
		{cluster: "one", role: voter, index: 1, members: all[4:5]}, {cluster: "one", role: voter, index: 3},
	} {
		s.assigns(all[i+1], 99, assignmentText(s.cluster, 99, 1))
	}
	r := newRelay(t, all[:5]...)
	r.limits.startTimeout = never
	r.SetAssignedPrefer([]string{all[5].URL})
	run(t, r)
	equal(t, nextOffer(t, r), "one 0 0")
	equal(t, len(all[0].requests()), 0)
	one.assigns(all[0], 7, assignmentText("one", 7, maxSegments))
	equal(t, nextOffer(t, r), "one 7 8192")
	for i := range all {
		untilProbed(t, r, i)
	}
	equal(t, len(r.Offers()), 0)
	equal(t, len(all[0].requests()), 1)
}

func TestABadAssignmentIsFetchedAgain(t *testing.T) {
	n := startNode(t, "a", protocol)
	one, r := voters("one", 1, n), newRelay(t, n)
	one.assigns(n, 5, assignmentText("one", 5, 1))
	run(t, r)
	equal(t, nextOffer(t, r), "one 5 1")
	for _, body := range []string{"{", "null", assignmentText("one", 4, 1), assignmentText("two", 6, 1), assignmentText("one", maxRevision+1, 1),
		assignmentText("one", 6, maxSegments+1), strings.Repeat(" ", maxListBytes) + assignmentText("one", 6, 1)} {
		one.assigns(n, 6, body)
		asked := len(n.requests())
		until(t, "another try", func() bool { return len(n.requests()) >= asked+2 })
		equal(t, len(r.Offers()), 0)
	}
	one.assigns(n, 6, assignmentText("one", 6, 2))
	equal(t, nextOffer(t, r), "one 6 2")
}

func TestAnAssignedPreferYieldsToTheFile(t *testing.T) {
	all := startNodes(t, "a", "site")
	a, site, urls := all[0], all[1], []string{all[1].URL}
	voters("one", 1, a)
	says{cluster: "one", role: invited}.at(site)
	r := newRelay(t, a)
	run(t, r)
	contains(t, fmt.Sprint(r.SetAssignedPrefer([]string{site.URL, "http://plain"})), `[the preferred node "http://plain" is ignored, because it is not`)
	r.UpdateNodeLists(newRelay(t, a))
	untilStates(t, r, "current", "current")
	site.onGuest(hang)
	poll := openGuest(t, r, web).send(get(longPoll))
	site.untilOpen(t, 1)

	r.UpdateNodeLists(relayWith(t, func(c *Config) { c.Prefer = c.Nodes }, a))
	contains(t, fmt.Sprint(r.SetAssignedPrefer(urls)), "prefers other nodes")
	poll.expect(200, "a")
	fixed := relayWith(t, func(c *Config) { c.HasFixedNodes = true }, a)
	contains(t, fmt.Sprint(fixed.SetAssignedPrefer(urls)), "fixed_nodes")
	equal(t, len(fixed.Nodes()), 1)
}

func TestANodeThatLacksASegmentIsSkippedAndStaysHealthy(t *testing.T) {
	all := startNodes(t, "lagging", "b")
	all[0].onGuest(plain(http.StatusForbidden, "not assigned"))
	r, nic := newRelay(t, all...), web
	nic.Segment = "br%:20@7"
	run(t, r)
	untilStates(t, r, "current", "current")
	openGuest(t, r, nic).send(get("/", segmentHeader+": other")).expect(200, "b")
	equal(t, fmt.Sprint(all[0].requests()[0].Header[segmentHeader]), "[br%25:20@7]")
	equal(t, r.Nodes()[0].State, "current")
}

func TestAReportCountsTheSentencesThatItOmits(t *testing.T) {
	got := Applied{Waiting: slices.Repeat([]string{strings.Repeat("x", 600)}, 40)}.Abridged().Waiting
	equal(t, fmt.Sprint(len(got[0]), got[maxWarnings-1:]), "512 [and 9 more]")
}
