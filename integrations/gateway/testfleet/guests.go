package main

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"metad/integrations/gateway/relay"
)

const guestsAtOnce = 100

// What cloud-init's OpenStack source requests, each on a new connection.
var bootPaths = []string{
	"", "", "/2018-08-27/meta_data.json", "/2018-08-27/user_data", "/2018-08-27/vendor_data.json",
	"/2018-08-27/vendor_data2.json", "/2018-08-27/network_data.json", "/latest/meta_data.json",
}

// fleet is a set of simulated guests, which boot like cloud-init or long-poll one value.
type fleet struct {
	guests []*guest
	// Each increase of `spreads` makes the guests that have failed over return to their first node.
	errors, spreads atomic.Int64
	lastError       atomic.Value
}

// wait makes every guest start its long polls.
func (f *fleet) wait() {
	for _, g := range f.guests {
		go g.follow()
	}
}

// until returns when every guest has seen the value.
func (f *fleet) until(value string) {
	for _, g := range f.guests {
		for g.value.Load() != value {
			time.Sleep(2 * time.Millisecond)
		}
	}
}

func (f *fleet) noteError(text string) {
	f.errors.Add(1)
	f.lastError.Store(text)
}

// inTurns does the work for each guest, for guestsAtOnce at a time.
func (f *fleet) inTurns(work func(*guest)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range guestsAtOnce {
		group.Go(func() {
			for i := next.Add(1); i <= int64(len(f.guests)); i = next.Add(1) {
				work(f.guests[i-1])
			}
		})
	}
	group.Wait()
}

func (f *fleet) boot() {
	f.inTurns(func(g *guest) {
		for _, path := range bootPaths {
			g.get("/openstack" + path)
			g.hangUp()
		}
	})
}

// read makes all guests read /self again and again, and returns the number of reads that have ended in that time.
func (f *fleet) read(duration time.Duration) int64 {
	var reads atomic.Int64
	var group sync.WaitGroup
	end := time.Now().Add(duration)
	for _, g := range f.guests {
		group.Go(func() {
			for g.get("/self"); time.Now().Before(end); g.get("/self") {
				reads.Add(1)
			}
		})
	}
	group.Wait()
	return reads.Load()
}

// answer is a response. Without one, Status is 0 and Body has the error.
type answer struct {
	Status int    `json:"status"`
	Body   string `json:"body"`
}

// bootOnce makes all guests read the paths at the same time, without a retry. It returns the responses by guest and path.
func (f *fleet) bootOnce(paths []string) [][]answer {
	answers := make([][]answer, len(f.guests))
	var group sync.WaitGroup
	for i, g := range f.guests {
		group.Go(func() {
			for _, path := range paths {
				if response, body, err := g.send(path); err != nil {
					answers[i] = append(answers[i], answer{0, err.Error()})
				} else {
					answers[i] = append(answers[i], answer{response.StatusCode, body})
				}
				g.hangUp()
			}
		})
	}
	group.Wait()
	return answers
}

type guest struct {
	fleet *fleet
	// Opens a connection. The number of failures so far selects the node.
	dial     func(failures int) (net.Conn, error)
	failures int
	header   string
	conn     net.Conn
	reader   *bufio.Reader
	value    atomic.Value
	// Nil for a guest of the metadata ports.
	port *relay.Port
}

// useMetadataPorts makes a guest that goes to the next node after each failure.
func (g *guest) useMetadataPorts(ports []string, first int, address string) {
	g.header = "X-Forwarded-For: " + address + "\r\n"
	g.dial = func(failures int) (net.Conn, error) { return net.Dial("tcp", ports[(first+failures)%len(ports)]) }
}

func (g *guest) useGateway(r *relay.Relay, vm guestSettings) {
	listener := make(pipeListener)
	g.port = openPort(r, vm, listener)
	g.dial = func(int) (net.Conn, error) {
		own, other := net.Pipe()
		listener <- other
		return own, nil
	}
}

// follow long-polls the shared value for ever, and stores each result.
func (g *guest) follow() {
	for query, spreads := "", int64(0); ; {
		if g.fleet.spreads.Load() != spreads && g.failures > 0 {
			g.hangUp()
			g.failures = 0
		}
		spreads = g.fleet.spreads.Load()
		version, body := g.get("/self/cluster/release" + query)
		g.value.Store(body)
		query = "?wait=true&timeout=600&prev_version=" + version
	}
}

// get repeats a failed request after 0.5 to 1 s.
func (g *guest) get(target string) (version, body string) {
	for {
		version, body, err := g.try(target)
		if err == nil {
			return version, body
		}
		g.hangUp()
		g.failures++
		g.fleet.noteError(err.Error())
		time.Sleep(500*time.Millisecond + rand.N(500*time.Millisecond))
	}
}

func (g *guest) try(target string) (version, body string, err error) {
	response, body, err := g.send(target)
	if err != nil {
		return "", "", err
	}
	lacksFile := response.StatusCode == http.StatusNotFound && (strings.Contains(target, "vendor_") || strings.Contains(target, "network_"))
	if response.StatusCode != http.StatusOK && !lacksFile {
		err = fmt.Errorf("%s: %d %s", target, response.StatusCode, body)
	}
	return response.Header.Get("X-Metad-Version"), body, err
}

func (g *guest) send(target string) (response *http.Response, body string, err error) {
	if g.conn == nil {
		if g.conn, err = g.dial(g.failures); err != nil {
			return nil, "", err
		}
		g.reader = bufio.NewReaderSize(g.conn, 1024)
	}
	fmt.Fprintf(g.conn, "GET %s HTTP/1.1\r\nHost: metad\r\n%s\r\n", target, g.header)
	if response, err = http.ReadResponse(g.reader, nil); err != nil {
		return nil, "", err
	}
	text, err := io.ReadAll(response.Body)
	if response.Close {
		g.hangUp()
	}
	return response, string(text), err
}

func (g *guest) hangUp() {
	if g.conn != nil {
		g.conn.Close()
		g.conn = nil
	}
}

// pipeListener accepts in-memory connections, in place of those from a tap.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) { return <-l, nil }
func (pipeListener) Close() error                { return nil }
func (pipeListener) Addr() net.Addr              { return &net.TCPAddr{} }
