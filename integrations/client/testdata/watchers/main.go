// Watchers watches /self with many clients, for the tests that have real nodes:
//
//	watchers URL NAME_SERVER COUNT
//
// Each second, it prints a line of JSON with the address and the version of each client's last response. It exits if a
// version decreases.
package main

import (
	"context"
	"encoding/json"
	"log"
	"net"
	"net/http/httptrace"
	"os"
	"strconv"
	"sync"
	"time"

	"metad/integrations/client"
)

type seen struct {
	Address string `json:"address"`
	Version uint64 `json:"version"`
}

func main() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", os.Args[2])
	}}
	count, _ := strconv.Atoi(os.Args[3])
	var mutex sync.Mutex
	all := make([]seen, count)
	for i := range all {
		c, err := client.New(client.Options{Nodes: os.Args[1:2]})
		if err != nil {
			log.Fatal(err)
		}
		go func() {
			address := ""
			ctx := httptrace.WithClientTrace(context.Background(), &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
				address, _, _ = net.SplitHostPort(info.Conn.RemoteAddr().String())
			}})
			for watch := c.Watch("/self"); ; {
				state, err := watch.Next(ctx, client.Claim{}, time.Hour)
				if err != nil {
					continue
				}
				mutex.Lock()
				if state.Version < all[i].Version {
					log.Fatalf("version %d after version %d", state.Version, all[i].Version)
				}
				all[i] = seen{address, state.Version}
				mutex.Unlock()
			}
		}()
	}
	for range time.Tick(time.Second) {
		mutex.Lock()
		if err := json.NewEncoder(os.Stdout).Encode(all); err != nil {
			log.Fatal(err)
		}
		mutex.Unlock()
	}
}
