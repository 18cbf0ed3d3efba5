package relay

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
)

func oneNode(t *testing.T) (*fakeNode, guest) {
	n := startNode(t, "a", protocol)
	return n, openGuest(t, newRelay(t, n), web)
}

func TestRequestsArriveUnchanged(t *testing.T) {
	for _, c := range []struct{ sent, line, header, body string }{
		{get("//nocloud//meta-data/../a%2Fb?x=%20+;y"), "GET //nocloud//meta-data/../a%2Fb?x=%20+;y", "", ""},
		{get("http://169.254.169.254/self?wait=false"), "GET /self?wait=false", "", ""},
		{get("/self", "X-Metad-Stale: refuse"), "GET /self", "X-Metad-Stale: refuse", ""},
		{get("/self", "X-aws-ec2-metadata-token: a=="), "GET /self", "X-aws-ec2-metadata-token: a==", ""},
		{"PUT /latest/api/token HTTP/1.0\nX-aws-ec2-metadata-token-ttl-seconds: 5\n\n", "PUT /latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds: 5", ""},
		{get("/a", `If-None-Match: "1"`, `If-None-Match: "2"`), "GET /a", `If-None-Match: "1", "2"`, ""},
		{report, "POST /phone-home", "Content-Length: 4", "keys"},
		{"POST /identity HTTP/1.1\nHost: a\nOrigin: b\nConnection: origin\nTransfer-Encoding: chunked\n\n1\n{\n1\n}\n0\n\n", "POST /identity", "Origin: b", "{}"},
	} {
		t.Run(c.line, func(t *testing.T) {
			n := startNode(t, "a", protocol)
			openGuest(t, newRelay(t, n), web).send(c.sent).expect(200, "a")
			seen := n.requests()[0]
			name, value, _ := strings.Cut(c.header, ": ")
			equal(t, seen.Method+" "+strings.TrimPrefix(seen.RequestURI, "http://"+authority), c.line)
			equal(t, seen.Header.Get(name), value)
			equal(t, seen.body, c.body)
		})
	}
}

func TestOnlyThePortNamesTheGuest(t *testing.T) {
	n := startNode(t, "a", protocol)
	g := openGuest(t, newRelay(t, n), NIC{web.MAC, "lan", "wéb 3\r\nX: " + strings.Repeat("é", 100), uuid, ""})
	const other = "52:54:00:00:00:14@lan"
	forged := []string{"Connection: X-Metad-Gateway-Nic, X-Metad-Gateway-Forwarded, X-Forwarded-For, Upgrade", "Upgrade: h2c", "Trailer: X-Metad-Gateway-Nic"}
	for name := range strings.FieldsSeq(`x-metad-gateway-nic X-METAD-GATEWAY-NIC X_Metad_Gateway_Nic X-Metad-Gateway_Nic X-Metad-Gateway-Query
		X-Metad-Gateway-Address X-Metad-Gateway-Vm X-Metad-Gateway-Uuid X-Metad-Gateway-Vms X-Metad-Gateway-Forwarded X-Forwarded-For X_Forwarded_For Forwarded X-Metad-Network
		X-Instance-ID X-Instance-ID-Signature X-Tenant-ID Proxy-Authorization Cookie Priority`) {
		forged = append(forged, name+": "+other)
	}
	g.send("POST / HTTP/1.1\nHost: a\nTransfer-Encoding: chunked\n"+strings.Join(forged, "\n")+"\n\n0\nX-Metad-Gateway-Nic: "+other+"\n\n").expect(200, "a")
	seen := n.requests()[0]
	want := http.Header{
		nicHeader: {web.String()}, addressHeader: {"127.0.0.1"}, forwardedHeader: {"1"}, "Content-Length": {"0"},
		vmHeader: {"w%C3%A9b%203%0D%0AX:%20" + strings.Repeat("%C3%A9", 58)}, uuidHeader: {uuid},
	}
	if !maps.EqualFunc(seen.Header, want, slices.Equal) || len(seen.Trailer) > 0 {
		t.Errorf("the node got %v and the trailers %v", seen.Header, seen.Trailer)
	}

	g.send(get("/", "X-Metad-Gateway-Forwarded: 1")).expect(200, "a")
	equal(t, n.requests()[1].Header.Get(forwardedHeader), "")
	g.send(get("/", "X-Forwarded-For:")).expect(200, "a")
	equal(t, n.requests()[2].Header.Get(forwardedHeader), "1")
}

func TestNoRequestHidesAnother(t *testing.T) {
	inner := get("/inner", nicHeader+": 52:54:00:00:00:14@lan")
	length := len(inner) + strings.Count(inner, "\n")
	for name, outer := range map[string]string{
		"the body of a GET":       get("/", fmt.Sprint("Content-Length: ", length)),
		"a length and chunks":     "POST / HTTP/1.1\nHost: a\nContent-Length: 500\nTransfer-Encoding: chunked\n\n0\n\n",
		"two lengths":             fmt.Sprintf("POST / HTTP/1.1\nHost: a\nContent-Length: %d\nContent-Length: 0\n\n", length),
		"chunks in HTTP/1.0":      "POST / HTTP/1.0\nConnection: keep-alive\nTransfer-Encoding: chunked\n\n0\n\n",
		"an unknown encoding":     "POST / HTTP/1.1\nHost: a\nTransfer-Encoding: xchunked\n\n",
		"a space before a colon":  fmt.Sprintf("POST / HTTP/1.1\nHost: a\nContent-Length : %d\n\n", length),
		"a folded line":           get("/", "A: b", " "+nicHeader+": 52:54:00:00:00:14@lan"),
		"a carriage return":       get("/", "A: b\r"+nicHeader+": 52:54:00:00:00:14@lan"),
		"an encoded line break":   get("http://a/%20HTTP/1.1%0d%0a" + nicHeader + ":%2052:54:00:00:00:14@lan%0d%0a"),
		"an upgrade":              get("/", "Connection: upgrade", "Upgrade: websocket"),
		"a tunnel":                "CONNECT 127.0.0.1:1 HTTP/1.1\nHost: a\n\n",
		"the beginning of HTTP/2": "PRI * HTTP/2.0\n\nSM\n\n",
	} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t, "a", protocol)
			g := openGuest(t, newRelay(t, n), web)
			c := g.send(outer + inner)
			c.CloseWrite()
			io.Copy(io.Discard, c)
			// It takes the same connection to the node, behind anything that was left on it.
			g.send(get("/last")).expect(200, "a")
			for _, seen := range n.requests() {
				equal(t, strings.Join(seen.Header[nicHeader], ","), web.String())
				equal(t, seen.Header.Get("Upgrade")+strings.Join(seen.TransferEncoding, ""), "")
			}
		})
	}
}

func TestBadRequestsReachNoNode(t *testing.T) {
	n, g := oneNode(t)
	large := strings.Repeat("x", maxBodyBytes+1)
	for sent, code := range map[string]int{
		"CONNECT 127.0.0.1:1 HTTP/1.1\nHost: a\n\n":                405,
		"TRACE / HTTP/1.1\nHost: a\n\n":                            405,
		"OPTIONS * HTTP/1.1\nHost: a\n\n":                          400,
		get("/é"):                                                  400,
		get("/" + large[:maxHeadBytes]):                            431,
		get("/", "A: "+large+large):                                431,
		get("/", slices.Repeat([]string{"A_B:"}, maxHeaders+1)...): 431,
		"POST / HTTP/1.1\nHost: a\nExpect: 100-continue\nContent-Length: 99999999\n\n":           413,
		"POST / HTTP/1.1\nHost: a\nTransfer-Encoding: chunked\n\n4001\n" + large + "\n0\n\n":     413,
		"POST / HTTP/1.1\nHost: a\nTransfer-Encoding: chunked\n\nnot a number\n" + get("/inner"): 400,
	} {
		equal(t, g.send(sent).head().StatusCode, code)
	}
	equal(t, len(n.requests()), 0)
}

func TestResponsesArriveWithoutTheGatewaysHeaders(t *testing.T) {
	n, g := oneNode(t)
	n.onGuest(confirmed(404, "Not found", hostHeader, "web%203", "X-Metad-Version", "7", "Keep-Alive", "timeout=75"))
	c := g.send(get("/"))
	header := c.expect(404, "Not found").Header
	equal(t, fmt.Sprint(slices.Sorted(maps.Keys(header))), "[Content-Length Content-Type Date X-Metad-Version]")
	equal(t, g.Last(), Answer{Time: g.Last().Time, Status: 404, Host: "web 3"})

	c.send("HEAD / HTTP/1.1\nHost: a\n\n")
	head, err := http.ReadResponse(c.reader, &http.Request{Method: "HEAD"})
	if err != nil || head.ContentLength != 9 {
		t.Fatal(head, err)
	}
	n.onGuest(confirmed(304, "", "ETag", `"7"`))
	c.send(get("/"))
	equal(t, c.expect(304, "").Header.Get("ETag"), `"7"`)
	large := strings.Repeat("0123456789", 100_000)
	n.onGuest(confirmed(200, large))
	for range 2 {
		c.send(get("/"))
		c.expect(200, large)
	}
	n.update(func() { equal(t, n.connections, 1) })
}

func TestAGuestThatClosesItsSendingHalfGetsItsResponse(t *testing.T) {
	n, g := oneNode(t)
	for range 20 {
		c := g.send("PUT /latest/api/token HTTP/1.0\n\n")
		c.CloseWrite()
		c.expect(200, "a")
	}
	equal(t, len(n.requests()), 20)
}

func TestAStreamPassesEachEventAtOnce(t *testing.T) {
	n, g := oneNode(t)
	events := make(chan string)
	n.onGuest(stream(events))
	body := g.send(get("/self", "Accept: text/event-stream")).head().Body
	for _, event := range []string{"data: 1\n\n", ":\n\n"} {
		events <- event
		got := make([]byte, len(event))
		io.ReadFull(body, got)
		equal(t, string(got), event)
	}
	close(events)
	_, err := io.ReadAll(body)
	equal(t, err, nil)
}

func TestHeldRequestsEndWithTheirGuestOrPort(t *testing.T) {
	for sent, handler := range map[string]http.HandlerFunc{
		get("/self?wait=true"):                    hang,
		get("/self", "Accept: text/event-stream"): stream(nil),
	} {
		n, g := oneNode(t)
		n.onGuest(handler)
		c := g.send(sent)
		n.untilOpen(t, 1)
		c.Close()
		n.untilOpen(t, 0)

		c = g.send(sent)
		n.untilOpen(t, 1)
		g.Close()
		n.untilOpen(t, 0)
		io.Copy(io.Discard, c)
		c.expectEnd()
		until(t, "no connection", func() bool { return g.relay.metrics.connections.Load() == 0 })
	}
}

func TestGuestsThatShareConnectionsGetTheirOwnResponses(t *testing.T) {
	n := startNode(t, "a", protocol)
	n.onGuest(func(w http.ResponseWriter, r *http.Request) { confirmed(200, r.Header.Get(nicHeader)+r.URL.Path)(w, r) })
	r := newRelay(t, n)
	var group sync.WaitGroup
	for i := range 8 {
		nic := NIC{MAC: web.MAC, Network: fmt.Sprint("net", i)}
		g := openGuest(t, r, nic)
		group.Go(func() {
			for round := range 10 {
				g.send(get("/abandoned?wait=true&prev_version=1")).Close()
				g.send(get(fmt.Sprint("/", round))).expect(200, fmt.Sprint(nic, "/", round))
			}
		})
	}
	group.Wait()
}
