package client

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

func TestOnlyAnExpiredCertificateNamesTheRenewal(t *testing.T) {
	for year, want := range map[int]string{
		2001: "certificate: it expired at 2001-01-02T00:00:00Z; run `metadctl cluster renew`",
		2999: "is before 2999-01-01T00:00:00Z",
	} {
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{Certificates: []tls.Certificate{fakenode.Certificate(time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC))}}
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.StartTLS()
		defer server.Close()
		c, _ := New(Options{Nodes: []string{server.URL}, AttemptTimeout: time.Minute})
		if _, err := c.Watch("/self").Read(t.Context(), Claim{}); !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("%d: got %v", year, err)
		}
	}
}
