// Package relay forwards the HTTP requests of guests to the nodes of a cluster, and identifies each guest by its NIC.
//
// A request passes through these files:
//
//	limits.go → port.go → request.go → boot.go → renewal.go → failover.go → node.go → connections.go → response.go → consistency.go
//
// Four rules span these files:
//   - The listener decides who a guest is. No byte of a request reaches a node unparsed, because guests share the
//     connections to the nodes.
//   - A guest gets only responses in which a node confirms the guest's NIC.
//   - Reads are monotonic for each NIC. If no node has recent enough data, the older response is marked as stale.
//   - Only probes and heartbeats decide the health of a node. A guest can make its own requests fail, but not those of others.
package relay

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The ALPN protocol by which the manage port of a node recognizes a gateway. The connection then carries HTTP/2.
const protocol = "metad-gateway/2"

// The maximum number of nodes in one list of the configuration file, and of members learned from one cluster.
const maxNodes = 64

// Config is the part of the gateway's file that the relay needs.
type Config struct {
	// URLs of manage ports, such as https://10.0.0.1:9611.
	Nodes []string
	// URLs of the nodes that guests use first. They need not be among Nodes.
	Prefer []string
	// If true, the relay uses only Nodes and Prefer, and ignores the members that it learns of.
	HasFixedNodes bool
	// The file in which the relay stores the members that it learns of. If empty, it stores nothing.
	MemoryFile string
	// CA certificates in PEM format. If empty, the nodes are verified against the system's trust store.
	CA []byte
	// The gateway's Ed25519 private key, as PKCS#8 in PEM format.
	Key []byte
	Log *slog.Logger
}

// NIC is a guest's network interface, as its hypervisor describes it.
type NIC struct {
	// Lower case, with colons.
	MAC     string
	Network string
	// The name and the UUID of its VM. Both may be empty.
	VM, UUID string
	// Set if the cluster has assigned the network. See AssignedNetwork.Segment.
	Segment string
}

// String returns the name by which the nodes know the NIC.
func (n NIC) String() string {
	return n.MAC + "@" + n.Network
}

// WithSegment returns MAC@NETWORK[=SEGMENT].
func (n NIC) WithSegment() string {
	if n.Segment == "" {
		return n.String()
	}
	return n.String() + "=" + n.Segment
}

// Relay serves any number of ports. It is safe for concurrent use.
type Relay struct {
	// Fingerprint is the SHA-256 of the public key (SPKI) in hex, by which the nodes know the gateway.
	Fingerprint string

	// The nodes of the gateway's file, followed by the learned ones. Read it with `nodes`.
	known         atomic.Pointer[[]*node]
	hasFixedNodes bool
	memoryFile    string
	// The last error from writing memoryFile.
	saveProblem atomic.Pointer[string]
	// Whether memoryFile may be out of date.
	isUnsaved atomic.Bool
	// Nil before Run.
	startedAt  atomic.Pointer[time.Time]
	probeLoops sync.WaitGroup

	mutex   sync.Mutex
	running context.Context
	// The URLs in the file's `nodes` and `prefer`, and the preferred ones of the assignment.
	seeds, filePrefer, assignedPrefer []string
	// The nodes at those URLs.
	configured  []*node
	memberLists []*memberList
	// The id of the cluster in use, and when that cluster last had a current voter. The id is empty while no voter responds.
	cluster          string
	clusterCurrentAt time.Time
	// The newest assignment from a node, or nil. `offers` holds it until it is received.
	offered *Assignment
	offers  chan *Assignment
	fetches sync.WaitGroup

	tlsConfig *tls.Config
	log       *slog.Logger
	limits    limits
	// The clock for detecting slow nodes. Tests replace it.
	now func() time.Time
	// Counts the guests' requests other than long polls and streams.
	shortRequests atomic.Int64
	// How many connections of the shared pool are in use; see limits.sharedConnections.
	sharedConnections atomic.Int64
	metrics           *metrics
	marks             markTable
	idlePhases        idlePhases
	// The SHA-256 of each certificate in Config.CA, in hex.
	authorities []string
	// A random id, by which the nodes tell this process from another with the same key.
	runID string
	// Nil until SetCondition.
	report atomic.Pointer[conditionReport]
	// Nil until SetInventory. `listing` holds a value while listVMs runs.
	listVMs func() ([]ListedVM, error)
	listing chan struct{}
}

// New checks the settings. It opens no connection.
func New(config Config) (*Relay, error) {
	if len(config.Nodes) == 0 || len(config.Nodes) > maxNodes {
		return nil, fmt.Errorf("nodes: must list 1 to %d URLs, but has %d", maxNodes, len(config.Nodes))
	}
	if len(config.Prefer) > maxNodes {
		return nil, fmt.Errorf("prefer: must list at most %d URLs, but has %d", maxNodes, len(config.Prefer))
	}
	certificate, err := selfSigned(config.Key)
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	tlsConfig, err := newTLSConfig(certificate, config.CA)
	if err != nil {
		return nil, err
	}
	r := &Relay{hasFixedNodes: config.HasFixedNodes, memoryFile: config.MemoryFile, tlsConfig: tlsConfig, runID: rand.Text(),
		log: config.Log, limits: defaultLimits, now: time.Now, metrics: newMetrics(), offers: make(chan *Assignment, 1)}
	r.Fingerprint = fmt.Sprintf("%x", sha256.Sum256(certificate.Leaf.RawSubjectPublicKeyInfo))
	for block, rest := pem.Decode(config.CA); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			r.authorities = append(r.authorities, fmt.Sprintf("%x", sha256.Sum256(block.Bytes)))
		}
	}
	if r.log == nil {
		r.log = slog.New(slog.DiscardHandler)
	}
	if r.seeds, err = nodeURLs("nodes", config.Nodes); err != nil {
		return nil, err
	}
	if r.filePrefer, err = nodeURLs("prefer", config.Prefer); err != nil {
		return nil, err
	}
	r.known.Store(new([]*node))
	r.configure()
	r.known.Store(new(r.configured))
	return r, nil
}

func nodeURLs(list string, texts []string) (urls []string, err error) {
	for _, text := range texts {
		url, ok := nodeURL(text)
		if !ok {
			return nil, fmt.Errorf("%s: %q is not the URL of a manage port with TLS, such as https://10.0.0.1:9611", list, text)
		}
		urls = append(urls, url)
	}
	return urls, nil
}

// UpdateNodeLists copies the lists `nodes` and `prefer` from a relay that is not running. Requests to nodes that stay known
// continue.
func (r *Relay) UpdateNodeLists(from *Relay) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.seeds, r.filePrefer = from.seeds, from.filePrefer
	r.configure()
	r.updateStates(true)
}

// configure rebuilds `configured` from the lists of URLs.
func (r *Relay) configure() {
	for _, n := range r.configured {
		n.isSeed, n.isPreferred = false, false
	}
	r.configured = nil
	urls := slices.Concat(r.seeds, r.filePrefer, r.assignedPrefer)
	for i, url := range urls {
		if slices.Index(urls, url) == i {
			n := r.nodeAt(url)
			n.isSeed, n.isPreferred = i < len(r.seeds), slices.Contains(urls[len(r.seeds):], url)
			r.configured = append(r.configured, n)
		}
	}
}

// nodes returns the known nodes. The slice is never modified, so the caller needs no lock.
func (r *Relay) nodes() []*node {
	return *r.known.Load()
}

// Run probes the nodes and tracks the cluster's membership until the context is canceled. Without Run, requests are not evicted
// from a node that hangs.
func (r *Relay) Run(ctx context.Context) {
	r.startedAt.Store(new(time.Now()))
	loaded, persisted := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(persisted)
		r.persistMembers(ctx, loaded)
	}()
	// Don't wait long for `persistMembers`, which may hang in the file system.
	awaitBriefly := func(done <-chan struct{}) {
		select {
		case <-done:
		case <-time.After(r.limits.startTimeout):
		}
	}
	awaitBriefly(loaded)
	defer awaitBriefly(persisted)
	r.mutex.Lock()
	r.running = ctx
	for _, n := range r.nodes() {
		r.start(n)
	}
	r.mutex.Unlock()
	r.probeLoops.Wait()
}

// awaitStart waits briefly for the first probe of every node. Until then, the gateway may have chosen the wrong cluster.
func (r *Relay) awaitStart() {
	isUnknown := func(n *node) bool { return n.state.Load().health == unknown }
	for at := r.startedAt.Load(); at != nil && time.Since(*at) < r.limits.startTimeout; time.Sleep(5 * time.Millisecond) {
		if !slices.ContainsFunc(r.nodes(), isUnknown) {
			return
		}
	}
}

func newTLSConfig(certificate *tls.Certificate, ca []byte) (*tls.Config, error) {
	tlsConfig := &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{protocol},
		// With `Certificates`, Go would send no certificate to a node that asks for one from its own authorities.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil },
	}
	if len(ca) > 0 {
		tlsConfig.RootCAs = x509.NewCertPool()
		if !tlsConfig.RootCAs.AppendCertsFromPEM(ca) {
			return nil, errors.New("ca: has no certificate in PEM format")
		}
	}
	return tlsConfig, nil
}

// selfSigned wraps the key in a certificate. Nodes look only at its public key.
func selfSigned(text []byte) (*tls.Certificate, error) {
	var parsed any
	if block, _ := pem.Decode(text); block != nil {
		parsed, _ = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	key, ok := parsed.(ed25519.PrivateKey)
	if !ok {
		return nil, errors.New("is not an Ed25519 private key in PEM format; `metadctl gateway add` generates one")
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "metad-gateway"},
		NotBefore:   time.Unix(0, 0),
		NotAfter:    time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}
