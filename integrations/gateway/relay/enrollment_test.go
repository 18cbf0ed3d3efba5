package relay

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

var noQuorum = confirmed(http.StatusServiceUnavailable, "try again", reasonHeader, "not%20enrolled:%20no%20quorum")

func lastHeader(n *fakeNode, name string) string {
	seen := n.requests()
	return strings.Join(seen[len(seen)-1].Header[name], "|")
}

func TestBootRequestsCarryTheFactsOfTheHypervisor(t *testing.T) {
	n, g := oneNode(t)
	forged := []string{tagsHeader + ": admin", nicsHeader + ": 52:54:00:00:00:66@lan"}
	c := g.send(get("/nocloud/meta-data", forged...))
	c.expect(200, "")
	equal(t, lastHeader(n, tagsHeader)+lastHeader(n, nicsHeader), "")
	g.SetFacts(Facts{
		NICs: []string{"52:54:00:00:00:01@lan", web.String(), "52:54:00:00:00:02@blue=br:20@7"},
		Tags: []string{"web", "a,b", "-x", "ü", "x\n", strings.Repeat("x", 64), "DB_1.a-b"},
	})
	for _, sent := range []string{
		get("/openstack", forged...), get("/self/..%2F./nocloud/meta-data"), get("/../latest"), "PUT /latest/api/token HTTP/1.1\nHost: metad\n\n",
	} {
		c.send(sent)
		c.expect(200, "")
		equal(t, lastHeader(n, tagsHeader), "web,DB_1.a-b")
		equal(t, lastHeader(n, nicsHeader), "52:54:00:00:00:01@lan,52:54:00:00:00:02@blue=br:20@7")
	}
}

func TestFactsCountTowardsTheHeadOfTheGuest(t *testing.T) {
	n, g := oneNode(t)
	name := strings.Repeat("x", 63)
	g.SetFacts(Facts{NICs: slices.Repeat([]string{"52:54:00:00:00:01@" + name}, 100), Tags: slices.Repeat([]string{name}, 100)})
	g.send(get("/openstack", "Pad: "+strings.Repeat("x", 2<<10))).expect(200, "")
	equal(t, strings.Count(lastHeader(n, tagsHeader), name), maxFacts)
	equal(t, strings.Count(lastHeader(n, nicsHeader), name), maxFacts)
	g.send(get("/openstack", "Pad: "+strings.Repeat("x", 4<<10))).expect(431, "")
	g.send(get("/self", "Pad: "+strings.Repeat("x", 11<<10))).expect(200, "")
}

func TestEveryRequestCarriesTheHomeAndTheMark(t *testing.T) {
	n, g := oneNode(t)
	g.SetFacts(Facts{Home: "red", Mark: "7:cmVk"})
	g.send(get("/self", markHeader+": forged")).expect(200, "")
	equal(t, lastHeader(n, homeHeader)+" "+lastHeader(n, markHeader), "red 7:cmVk")
}

func TestOnlyATrustedNodeReplacesAMark(t *testing.T) {
	a, _, r := twoNodes(t)
	g := openGuest(t, r, web)
	markAfter := func(isTrusted bool, headers ...string) string {
		g.sees(nodeState{health: current, isTrusted: isTrusted}, nodeState{health: down})
		a.onGuest(confirmed(404, "none", headers...))
		equal(t, g.send(get("/self")).expect(404, "none").Header.Get(markHeader), "")
		return g.Last().Mark
	}
	equal(t, markAfter(true, markHeader, "first"), "first")
	equal(t, markAfter(true), "first")
	equal(t, markAfter(false, markHeader, "untrusted"), "first")
	equal(t, markAfter(true, markHeader, strings.Repeat("x", maxMarkBytes+1)), "first")
	equal(t, markAfter(true, markHeader, "second"), "second")
}

func TestANodeThatCannotEnrollIsLeftForTheNext(t *testing.T) {
	nodes := startNodes(t, "learner", "voter")
	nodes[0].onGuest(noQuorum)
	g := openGuest(t, newRelay(t, nodes...), web)
	g.send(get("/openstack")).expect(200, "voter")
	equal(t, len(nodes[0].requests()), 1)
	equal(t, g.Last().Reason, "")
}

func TestAGuestThatNeverRetriesOutlastsAnElection(t *testing.T) {
	for _, sent := range []string{get("/openstack"), "PUT /latest/api/token HTTP/1.0\n\n"} {
		nodes := startNodes(t, "leader", "follower")
		nodes[0].crash()
		nodes[1].onGuest(noQuorum)
		c := openGuest(t, newRelay(t, nodes...), web).send(sent)
		untilAsked(t, nodes[1], 3)
		nodes[1].onGuest(confirmed(http.StatusOK, "files"))
		c.expect(200, "files")
	}
}

func TestOnlyTheOperatorLearnsWhyAVMIsNotEnrolled(t *testing.T) {
	n, g := oneNode(t)
	n.onGuest(confirmed(503, "wait", "X-Metad-Unregistered", "true", reasonHeader, "it%1B[2J%0Ais%20full"+strings.Repeat("!", 1000)))
	equal(t, g.send(get("/openstack")).expect(503, "wait").Header.Get(reasonHeader), "")
	equal(t, len(n.requests()), 1)
	contains(t, g.Last().Reason, "it [2J is full!")
	equal(t, len(g.Last().Reason), 300)
}

type sentInventory struct {
	ID, Run, Problem string
	UUIDs            []string
}

// askForInventory makes the node ask until it has an answer with the id.
func askForInventory(t *testing.T, n *fakeNode, id string) (sent sentInventory) {
	t.Helper()
	n.onProbe(plain(200, fmt.Sprintf(`{"name":"hv1","barrierMs":0,"current":true,"wantsInventory":%q}`, id)))
	until(t, "the inventory "+id, func() bool {
		return slices.ContainsFunc(n.requests(), func(r seenRequest) bool {
			sent = sentInventory{}
			return r.Method == http.MethodPost && r.Header.Get(queryHeader) == "inventory" && json.Unmarshal([]byte(r.body), &sent) == nil && sent.ID == id
		})
	})
	return sent
}

func TestEachQuestionGetsOneNewInventory(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.inventoryTimeout = never
	var reads atomic.Int64
	r.SetInventory(func() ([]ListedVM, error) {
		switch reads.Add(1) {
		case 1:
			return []ListedVM{{UUIDs: []string{uuid}}}, nil
		case 2:
			return nil, errors.New(strings.Repeat("x", 600))
		}
		return make([]ListedVM, maxInventory+1), nil
	})
	run(t, r)
	equal(t, fmt.Sprint(askForInventory(t, n, "first")), fmt.Sprint(sentInventory{"first", r.runID, "", []string{uuid}}))
	untilAsked(t, n, 3)
	equal(t, reads.Load(), 1)
	failed := askForInventory(t, n, "second")
	equal(t, failed.Problem, strings.Repeat("x", maxReasonBytes))
	// A node refuses null.
	equal(t, failed.UUIDs != nil, true)
	contains(t, askForInventory(t, n, "third").Problem, "more than 100000 VMs")
}

func TestAHungReadIsReportedAndItsResultIsNeverUsed(t *testing.T) {
	n := startNode(t, "a", protocol)
	r := newRelay(t, n)
	r.limits.inventoryTimeout = 50 * time.Millisecond
	var reads atomic.Int64
	recovered := make(chan struct{})
	r.SetInventory(func() ([]ListedVM, error) {
		read := reads.Add(1)
		<-recovered
		return []ListedVM{{UUIDs: []string{fmt.Sprint("read ", read)}}}, nil
	})
	run(t, r)
	for _, id := range []string{"a", "b", "c"} {
		equal(t, askForInventory(t, n, id).Problem, errInventoryHangs.Error())
	}
	equal(t, reads.Load(), 1)
	untilStates(t, r, "current")
	close(recovered)
	var sent sentInventory
	for i := 0; len(sent.UUIDs) == 0; i++ {
		sent = askForInventory(t, n, fmt.Sprint(i))
	}
	equal(t, sent.UUIDs[0] != "read 1", true)
}
