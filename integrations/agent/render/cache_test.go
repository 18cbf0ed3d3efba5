package render

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

func TestCacheAgreesWithRender(t *testing.T) {
	texts := []string{`{{getv "/a/x" "none"}}`, `{{get "/b/x"}}`, `{{gets "/*/y"}}`, `{{getvs "/a/*"}}`, `{{exists "/b/y"}} {{ls "/a"}}`,
		`{{range lsdir "/c"}}{{getv (printf "/c/%s/x" .) ""}}{{end}}`}
	keys := []string{"/a/x", "/a/y", "/b/x", "/b/y", "/c/1/x", "/c/2/x", "/c/2/y"}
	random := rand.New(rand.NewPCG(1, 2))
	var cache Cache
	text, store := texts[0], Store{}
	for range 5000 {
		store = maps.Clone(store)
		switch key := keys[random.IntN(len(keys))]; random.IntN(10) {
		case 0:
			text = texts[random.IntN(len(texts))]
		case 1:
			delete(store, key)
		default:
			store[key] = fmt.Sprint(random.IntN(3))
		}
		got, gotErr := cache.Render("t", text, store, FileChecks{})
		if want, err := Render("t", text, store, FileChecks{}); string(got) != string(want) || (gotErr == nil) != (err == nil) {
			t.Fatalf("%s with %v gives %q, %v; want %q, %v", text, store, got, gotErr, want, err)
		}
	}
}

func TestCacheSkipsOnlyTemplatesThatDependOnMetadataAlone(t *testing.T) {
	for text, isSkipped := range map[string]bool{`{{getv "/a"}}`: true, `{{datetime}}`: false, `{{fileExists "/"}}`: false, `{{lookupIP "127.0.0.1"}}`: false} {
		var cache Cache
		first, _ := cache.Render("t", text, Store{"/a": "1", "/unread": "1"}, FileChecks{})
		second, _ := cache.Render("t", text, Store{"/a": "1", "/unread": "2"}, FileChecks{})
		if got := &first[0] == &second[0]; got != isSkipped {
			t.Errorf("%s: skipped is %v; want %v", text, got, isSkipped)
		}
	}
}
