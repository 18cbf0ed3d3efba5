package agent

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"metad/integrations/client"
	"metad/integrations/internal/fakenode"
)

func twoPathsAt(version uint64, x string) fakenode.State {
	return fakenode.State{Version: version, Root: fmt.Sprintf(`{"self":{"x":%q},"role":{"x":%q}}`, x, x)}
}

func TestEachClaimSpeaksForAllPaths(t *testing.T) {
	for name, isWatch := range map[string]bool{"watch": true, "interval": false} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, twoPathsAt(1, "bad"))
			g.resource("a", showX)
			g.resourceAt("/role", "b", showX, `check_cmd = "sleep 0.05; grep -q good {{.src}}"`)
			g.settings.Watch, g.settings.IntervalSeconds = isWatch, 0
			stop := g.start()
			for i, outcome := range []string{"check", "applied", "check", "applied"} {
				if i > 0 {
					g.node.Set(twoPathsAt(uint64(i+1), map[string]string{"check": "bad", "applied": "good"}[outcome]))
				}
				g.untilClaim(fmt.Sprintf("/self %s %d", outcome, i+1))
				g.untilClaim(fmt.Sprintf("/role %s %d", outcome, i+1))
			}
			stop()
			isFalse := func(claim string) bool {
				return strings.HasSuffix(claim, "applied 1") || strings.HasSuffix(claim, "applied 3")
			}
			if claims := g.node.Claims(); slices.ContainsFunc(claims, isFalse) {
				t.Fatalf("claimed %q", claims)
			}
		})
	}
}

func TestAChangeIsNotClaimedWhileAnotherPathIsBehind(t *testing.T) {
	g := newGuest(t, twoPathsAt(1, "old"))
	g.resource("a", showX)
	g.resourceAt("/role", "b", showX)
	a := g.agent()
	a.read(t.Context(), a.sources)
	a.apply(t.Context())
	self, role := a.sources[0], a.sources[1]
	g.node.Set(twoPathsAt(2, "new"))
	a.read(t.Context(), []*source{self})
	a.targets[0].finish(nil)
	if a.updateClaims(); a.claims[self].Version != 0 || a.claims[role] != (client.Claim{Version: 1}) {
		t.Fatalf("claims %v", a.claims)
	}
	a.apply(t.Context())
	g.expectFile("out/b", "new")
	if claim := a.claims[self]; claim != (client.Claim{Version: 2}) {
		t.Fatalf("claims %v", claim)
	}
}

func TestNoLongPollSaysAppliedWhileAnotherPathCannotBeRead(t *testing.T) {
	g := newGuest(t, twoPathsAt(1, "old"))
	g.resource("a", showX)
	g.resourceAt("/role", "b", showX)
	g.watch()
	g.untilClaim("/role applied 1")
	inner := fakenode.Start(t, twoPathsAt(1, "old"))
	g.node.Set(fakenode.State{Handler: func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/role" {
			http.Error(w, "starting", http.StatusServiceUnavailable)
		} else {
			inner.ServeHTTP(w, r)
		}
	}})
	fakenode.Until(t, "a long poll without a claim", func() bool {
		return slices.ContainsFunc(inner.Requests(), func(target *url.URL) bool {
			return target.Query().Has("wait") && !target.Query().Has("applied")
		})
	})
	before := len(g.node.Claims())
	g.node.Set(twoPathsAt(1, "old"))
	fakenode.Until(t, "the claim to come back", func() bool { return slices.Contains(g.node.Claims()[before:], "/self applied 1") })
}
