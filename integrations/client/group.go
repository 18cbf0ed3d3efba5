package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"
)

var (
	// ErrNoGroup means that the machine is not a member of a group.
	ErrNoGroup = errors.New("this machine is not a member of a group")
	// ErrSlotsTaken means that other members hold all reload slots. The member keeps its place if it asks again within
	// three seconds.
	ErrSlotsTaken = errors.New("all reload slots of the group are taken")
)

const (
	// How long a report waits for a node before it is also sent to the next one, unless its interval allows more.
	minPatience = 400 * time.Millisecond
	// The leader holds a request for a slot for one second.
	slotPatience = 2 * time.Second
)

// Membership is the response to each request of a Member.
type Membership struct {
	Group string
	// IntervalSeconds is how often the member must report.
	IntervalSeconds float64 `json:"interval"`
	// Slot identifies the reload slot that the member holds. It is empty if the member holds none.
	Slot string
}

// Interval returns how often the member must report.
func (m Membership) Interval() time.Duration {
	return time.Duration(min(max(m.IntervalSeconds, 1), 60) * float64(time.Second))
}

// Member reports the presence of this machine, and takes its reload slots. It is safe for concurrent use.
type Member struct {
	client *Client
	// The node that has responded last.
	preferred atomic.Pointer[node]
	patience  atomic.Int64
}

// Member returns the machine's side of its group. It sends no request yet.
func (c *Client) Member() *Member {
	return &Member{client: c}
}

// Report says whether the machine is up.
func (m *Member) Report(ctx context.Context, isUp bool) (Membership, error) {
	path := "/group/down"
	if isUp {
		path = "/group/up"
	}
	membership, err := m.put(ctx, request{path: path}, max(time.Duration(m.patience.Load()), minPatience))
	if err == nil {
		m.patience.Store(int64(membership.Interval() / 3))
	}
	return membership, err
}

// TakeSlot returns nil when the member may reload. If the group has no slots, Membership.Slot is empty.
func (m *Member) TakeSlot(ctx context.Context) (Membership, error) {
	return m.put(ctx, request{path: "/group/take", hold: time.Second}, slotPatience)
}

// ReleaseSlot returns a slot. It has no effect if the member has asked for a slot again since it got this one.
func (m *Member) ReleaseSlot(ctx context.Context, slot string) (Membership, error) {
	return m.put(ctx, request{path: "/group/release", query: url.Values{"slot": {slot}}}, slotPatience)
}

// put sends the request to one node after another, and returns the first definite response. A slow node keeps its request
// while the next one is tried, because a hung node must not use up the member's time to live.
func (m *Member) put(ctx context.Context, r request, patience time.Duration) (Membership, error) {
	type attempt struct {
		node       *node
		membership Membership
		err        error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.method, r.header = http.MethodPut, http.Header{}
	nodes := slices.SortedFunc(slices.Values(m.client.nodes.resolve(ctx)), byRank)
	first := max(slices.Index(nodes, m.preferred.Load()), 0)
	ended := make(chan attempt, len(nodes))
	var problems []error
	for started := 0; len(problems) < len(nodes); {
		var next, giveUp <-chan time.Time
		if started < len(nodes) {
			go func(node *node) {
				membership, err := m.ask(ctx, node, r)
				ended <- attempt{node, membership, err}
			}(nodes[(first+started)%len(nodes)])
			started, next = started+1, time.After(patience)
		} else if problems != nil {
			// The nodes that have refused may recover long before a hung one times out.
			giveUp = time.After(patience)
		}
		select {
		case <-next:
		case <-giveUp:
			return Membership{}, errors.Join(problems...)
		case a := <-ended:
			if a.err == nil || a.err == ErrNoGroup || a.err == ErrSlotsTaken {
				m.preferred.Store(a.node)
				return a.membership, a.err
			}
			problems = append(problems, fmt.Errorf("%s: %w", a.node, a.err))
		}
	}
	return Membership{}, errors.Join(problems...)
}

func (m *Member) ask(ctx context.Context, node *node, r request) (membership Membership, err error) {
	answer, err := m.client.send(ctx, node, r)
	switch {
	case err != nil:
		return membership, err
	case answer.status == http.StatusMethodNotAllowed:
		return membership, ErrNoGroup
	case answer.status == http.StatusConflict:
		return membership, ErrSlotsTaken
	case answer.status != http.StatusOK:
		return membership, answer.refusal()
	case json.Unmarshal(answer.body, &membership) != nil || membership.Group == "":
		return membership, errors.New("the response does not describe a group")
	}
	return membership, nil
}
