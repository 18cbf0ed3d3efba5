package relay

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

func TestBadSettingsAreNamed(t *testing.T) {
	good := configFor(startNode(t, "a", protocol))
	for _, c := range []struct {
		change func(*Config)
		want   string
	}{
		{func(c *Config) { c.Nodes = nil }, "nodes: must list 1 to 64"},
		{func(c *Config) { c.Nodes = []string{"http://127.0.0.1:9611"} }, `nodes: "http://127.0.0.1:9611" is not`},
		{func(c *Config) { c.Nodes = []string{"127.0.0.1:9611"} }, `nodes: "127.0.0.1:9611" is not`},
		{func(c *Config) { c.Nodes = []string{"https://127.0.0.1/metad"} }, `nodes: "https://127.0.0.1/metad" is not`},
		{func(c *Config) { c.Key = c.CA }, "key: is not an Ed25519 private key"},
		{func(c *Config) { c.CA = c.Key }, "ca: has no certificate"},
	} {
		config := good
		c.change(&config)
		_, err := New(config)
		contains(t, fmt.Sprint(err), c.want)
	}
}

func TestTheGatewayShowsItsKeyWhateverAuthoritiesANodeNames(t *testing.T) {
	n := startNode(t, "a", protocol)
	authority, _ := x509.ParseCertificate(n.TLS.Certificates[0].Certificate[0])
	n.TLS.ClientCAs = x509.NewCertPool()
	n.TLS.ClientCAs.AddCert(authority)
	shown := make(chan any, 1)
	n.TLS.VerifyConnection = func(state tls.ConnectionState) error {
		shown <- state.PeerCertificates[0].PublicKey
		return nil
	}
	equal(t, newRelay(t, n).Check(t.Context())[0].State, "current")
	equal(t, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public().(ed25519.PublicKey).Equal(<-shown), true)
}

func TestANodeOfAnotherAuthorityGetsNoRequest(t *testing.T) {
	n := startNode(t, "a", protocol)
	config := configFor(n)
	other, _ := selfSigned(config.Key)
	config.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: other.Certificate[0]})
	r, _ := New(config)
	r.limits.dialTimeout = never
	g := openGuest(t, r, web)
	g.send(get("/")).expect(503, unavailable)
	contains(t, g.Last().Problem, "certificate signed by unknown authority")
	equal(t, len(n.requests()), 0)
}

func TestAnExpiredCertificateNamesItsRemedyUntilItIsRenewed(t *testing.T) {
	n := startNode(t, "a", protocol)
	renewed, shown := n.TLS.Clone(), n.TLS.Clone()
	shown.Certificates = []tls.Certificate{fakenode.Certificate(time.Now().AddDate(-1, 0, 0))}
	n.TLS.GetConfigForClient = func(*tls.ClientHelloInfo) (config *tls.Config, _ error) {
		n.update(func() { config = shown })
		return config, nil
	}
	r := newRelay(t, n)
	// No probes run yet: the guest could share a handshake that one of them began before the renewal.
	equal(t, r.Check(t.Context())[0].State, "down")
	// The report to the nodes has this form.
	contains(t, stableText(r.Nodes()[0].Problem), "run `metadctl cluster renew`")
	g := openGuest(t, r, web)
	g.send(get("/")).expect(503, unavailable)
	n.update(func() { shown = renewed })
	g.send(get("/")).expect(200, "a")
	run(t, r)
	untilStates(t, r, "current")
}

func TestAskPrefersACurrentNode(t *testing.T) {
	nodes := startNodes(t, "a", "b", "c")
	r := newRelay(t, nodes...)
	ask := func(nic *NIC) string {
		got, err := r.Ask(t.Context(), nic)
		return fmt.Sprint([]any{got.Name, got.Networks, got.Current, got.Host}, err)
	}
	nodes[0].onProbe(plain(401, "unknown\x1b[0m key\n"))
	nodes[1].onProbe(status(false))
	equal(t, ask(&web), "[hv1 [lan] true web-3] <nil>")
	equal(t, ask(&db), "[hv1 [lan] true ] <nil>")
	nodes[2].onProbe(reset)
	equal(t, ask(nil), "[hv1 [lan] false ] <nil>")
	nodes[1].onProbe(plain(200, "<html>"))
	contains(t, ask(nil), nodes[0].URL+": unknown [0m key")
	contains(t, ask(nil), nodes[1].URL+": does not accept this gateway's protocol")
}

func TestAStaleAnswerDoesNotWaitForANodeThatIsDown(t *testing.T) {
	a, b, r := twoNodes(t)
	a.onProbe(hang)
	b.onProbe(status(false))
	r.limits.probeTimeout, r.limits.responseTimeout = 2*never, 2*never
	r.setState(r.configured[0], probeResult{health: down})
	answers := make(chan Status, 1)
	go func() {
		got, _ := r.Ask(t.Context(), &web)
		answers <- got
	}()
	until(t, "the answer", func() bool { return len(answers) == 1 })
	equal(t, (<-answers).Host, "web-3")
}
