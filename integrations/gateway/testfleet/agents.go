package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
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
	go collectInBackground()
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

// collectInBackground collects garbage long before that is due. One collection of this heap takes seconds, and if it is due, Go
// holds up each guest that allocates.
func collectInBackground() {
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(8 << 30)
	for range time.Tick(time.Minute) {
		runtime.GC()
	}
}

// newWatch returns the call with which an idle metad-agent of the same release waits, with its default options.
func (g *guest) newWatch(log *slog.Logger) nextFunc {
	c, err := client.New(client.Options{Nodes: []string{"http://127.0.0.1"}, Log: log})
	check(err)
	privateField[http.Transport](c, "transport").RegisterProtocol("http", directCall{privateField[http.Server](g.port, "server").Handler})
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
	g.value.Store(release)
	return client.Claim{Version: state.Version}
}

// privateField returns a field that is a pointer. No release has options for connecting a client directly to a port.
func privateField[T any](of any, name string) *T {
	return (*T)(reflect.ValueOf(of).Elem().FieldByName(name).UnsafePointer())
}

// directCall hands a client's requests to its port without a connection. This process stands for thousands of machines, and
// their connections would take more of its processors than it can spare. The nodes get the same requests either way.
type directCall struct{ port http.Handler }

func (d directCall) RoundTrip(request *http.Request) (response *http.Response, err error) {
	defer func() {
		if aborted := recover(); aborted != nil || request.Context().Err() != nil {
			response, err = nil, cmp.Or(context.Cause(request.Context()), fmt.Errorf("%v", aborted))
		}
	}()
	incoming, recorder := *request, httptest.NewRecorder()
	// What a connection would add.
	incoming.RequestURI, incoming.RemoteAddr = request.URL.RequestURI(), "192.0.2.1:1024"
	incoming.URL, _ = url.ParseRequestURI(incoming.RequestURI)
	incoming.Header = request.Header.Clone()
	incoming.Header.Set("User-Agent", "Go-http-client/1.1")
	d.port.ServeHTTP(recorder, &incoming)
	return recorder.Result(), nil
}

// errorCounter counts each line of the clients' log, which has the failures that they recover from.
type errorCounter struct{ *fleet }

func (e errorCounter) Write(line []byte) (int, error) {
	e.noteError(string(line))
	return len(line), nil
}
