package lookup

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// fakeDNS responds with its current fields after its delay.
type fakeDNS struct {
	address string
	err     error
	delay   time.Duration
	queries int
}

func (f *fakeDNS) names() *Names {
	return &Names{Resolver: func(context.Context, string, string) ([]netip.Addr, error) {
		f.queries++
		address, err := f.address, f.err
		time.Sleep(f.delay)
		if err != nil {
			return nil, err
		}
		return []netip.Addr{netip.MustParseAddr(address)}, nil
	}}
}

// expect resolves the name within 3 s. An empty `want` stands for an error.
func expect(ctx context.Context, t *testing.T, names *Names, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	got := ""
	if addresses, err := names.resolve(ctx, "node"); err == nil {
		got = addresses[0].String()
	}
	if got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestALateResponseServesLaterConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dns := &fakeDNS{address: "127.0.0.1", delay: 5 * time.Second}
		names := dns.names()
		expect(t.Context(), t, names, "")
		expect(t.Context(), t, names, "127.0.0.1")
		dns.address = "127.0.0.2"
		for range 10 {
			expect(t.Context(), t, names, "127.0.0.1")
		}
		time.Sleep(dns.delay)
		if dns.queries != 2 {
			t.Fatalf("%d queries", dns.queries)
		}
		expect(t.Context(), t, names, "127.0.0.2")
		time.Sleep(dns.delay)
	})
}

func TestTheLastAddressOutlivesAnOutageButNotADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dns := &fakeDNS{address: "127.0.0.1"}
		names := dns.names()
		expect(t.Context(), t, names, "127.0.0.1")
		time.Sleep(time.Hour)
		dns.err = &net.DNSError{IsTemporary: true}
		expect(t.Context(), t, names, "127.0.0.1")
		expect(NeedFreshAddress(t.Context()), t, names, "")
		dns.err = &net.DNSError{IsNotFound: true}
		expect(t.Context(), t, names, "")
		dns.err = &net.DNSError{IsTemporary: true}
		expect(t.Context(), t, names, "")
	})
}

// dialLoopback dials a name with these addresses, of which only 127.0.0.1 has a listener. `before` runs before each attempt, and
// can delay or fail it.
func dialLoopback(t *testing.T, before func(ctx context.Context, host string) error, hosts ...string) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	names := &Names{Resolver: func(context.Context, string, string) (addresses []netip.Addr, _ error) {
		for _, host := range hosts {
			addresses = append(addresses, netip.MustParseAddr(host))
		}
		return addresses, nil
	}}
	dialer := &net.Dialer{ControlContext: func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		host, _, _ := net.SplitHostPort(address)
		return before(ctx, host)
	}}
	conn, err := names.Dial(t.Context(), dialer, "node:"+port)
	if err == nil {
		conn.Close()
	}
	return err
}

func TestAllAddressesAreTried(t *testing.T) {
	canceled := make(chan struct{})
	// The first address hangs, and the second refuses the connection.
	err := dialLoopback(t, func(ctx context.Context, host string) error {
		switch host {
		case "127.0.0.2":
			<-ctx.Done()
			close(canceled)
			return ctx.Err()
		case "127.0.0.3":
			return syscall.ECONNREFUSED
		}
		return nil
	}, "127.0.0.2", "127.0.0.3", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	<-canceled
}

func TestASlowAddressOutlastsTheFailureOfTheNext(t *testing.T) {
	for _, slowResult := range []error{nil, syscall.ECONNREFUSED} {
		nextHasStarted := make(chan struct{})
		err := dialLoopback(t, func(ctx context.Context, host string) error {
			if host != "127.0.0.1" {
				close(nextHasStarted)
				return syscall.ENETUNREACH
			}
			select {
			case <-nextHasStarted:
				time.Sleep(10 * time.Millisecond)
				return slowResult
			case <-ctx.Done():
				return ctx.Err()
			}
		}, "127.0.0.1", "127.0.0.2")
		if !errors.Is(err, slowResult) {
			t.Errorf("got %v, want %v", err, slowResult)
		}
	}
}

func TestANameIsUnknownOnlyIfNoQueryHasFailed(t *testing.T) {
	const typeA, serverFailure, nameError = 1, 2, 3
	for ipv6Code, wantUnknown := range map[byte]bool{serverFailure: false, nameError: true} {
		// The response for IPv4 comes last, and says that the name does not exist.
		respond := func(conn net.Conn) {
			defer conn.Close()
			message := make([]byte, 1024)
			length, _ := conn.Read(message)
			const header = 2 + 12
			nameEnd := header + bytes.IndexByte(message[header:], 0)
			message[4], message[5] = 0x81, 0x80|ipv6Code
			if message[nameEnd+2] == typeA {
				time.Sleep(50 * time.Millisecond)
				message[5] = 0x80 | nameError
			}
			conn.Write(message[:length])
		}
		resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go respond(far)
			return near, nil
		}}
		if _, err := confirming(resolver)(t.Context(), "ip", "node.test."); isUnknownName(err) != wantUnknown {
			t.Errorf("with the response code %d: %v", ipv6Code, err)
		}
	}
}
