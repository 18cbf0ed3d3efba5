package main

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"runtime"
	"runtime/debug"
	"time"

	"metad/integrations/client"
)

type nextFunc = func(context.Context, client.Claim, time.Duration) (client.State, error)

// runAgents makes every guest behind a gateway follow /self. It returns when all have made their first read.
func (f *fleet) runAgents() {
	log := slog.New(slog.NewTextHandler(errorCounter{f}, nil))
	// One collection of this heap takes seconds, and holds up all guests.
	debug.SetGCPercent(300)
	f.turn = make(chan struct{})
	go f.giveTurns()
	f.inTurns(func(g *guest) {
		next := g.newWatch(log)
		claim := g.apply(next, client.Claim{})
		go func() {
			for {
				claim = g.apply(next, claim)
			}
		}()
	})
}

// newWatch returns the call with which an idle metad-agent of the same release waits, with its default options.
func (g *guest) newWatch(log *slog.Logger) nextFunc {
	c, err := client.New(client.Options{Nodes: []string{"http://gateway.invalid"}, Log: log})
	check(err)
	// No release has an option for pipes.
	transport := (*http.Transport)(reflect.ValueOf(c).Elem().FieldByName("transport").UnsafePointer())
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return g.dial(0) }
	watch := c.Watch("/self")
	if idle, ok := any(watch).(interface {
		NextIdle(context.Context, client.Claim, time.Duration) (client.State, error)
	}); ok {
		return idle.NextIdle
	}
	return watch.Next
}

// apply waits once, stores the shared value, and returns the next claim.
func (g *guest) apply(next nextFunc, claim client.Claim) client.Claim {
	state, err := next(context.Background(), claim, time.Hour)
	if err != nil {
		g.fleet.noteError(err.Error())
		return claim
	}
	self, _ := state.Value.(client.Tree)
	shared, _ := self["cluster"].(client.Tree)
	release, _ := shared["release"].(string)
	if before := g.value.Swap(release); before != nil && before != release {
		g.fleet.turn <- struct{}{}
	}
	return client.Claim{Version: state.Version}
}

// giveTurns lets the guests go on in small groups after a change. This process stands for thousands of machines. If all went on
// at once, their time limits would run out while they wait for its processor.
func (f *fleet) giveTurns() {
	for {
		for range guestsAtOnce {
			<-f.turn
		}
		time.Sleep(10 * time.Millisecond)
		// This returns after the work that is ready to run.
		runtime.Gosched()
	}
}

// errorCounter counts each line of the clients' log, which has the failures that they recover from.
type errorCounter struct{ *fleet }

func (e errorCounter) Write(line []byte) (int, error) {
	e.noteError(string(line))
	return len(line), nil
}
