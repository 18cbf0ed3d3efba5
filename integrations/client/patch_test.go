package client

import (
	"fmt"
	"net/http"
	"reflect"
	"testing"

	"metad/integrations/internal/fakenode"
)

// enveloping responds with these fields to a request with this base, and with the value "whole" to a request without a base.
func enveloping(version int, base, fields string) fakenode.State {
	return fakenode.State{Handler: func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		rest := `"value":"whole"`
		if query := r.URL.Query(); query.Get("patch") == "true" && query.Get("base") == base {
			rest = fields
		}
		fmt.Fprintf(w, `{"version":%d,"stale":false,"access":"own","cursor":"c%d",%s}`, version, version, rest)
	}}
}

func TestPatchesGiveWholeValuesThatBelongToTheCaller(t *testing.T) {
	node := fakenode.Start(t, enveloping(1, "", `"value":{"a":{"x":"1","y":"2"},"b":"3","keep":{"k":"4"}}`))
	w := watchOf(t, node)
	first, err := w.Read(t.Context(), Claim{})
	if err != nil {
		t.Fatal(err)
	}
	delete(first.Value.(Tree)["keep"].(Tree), "k")
	node.Set(enveloping(2, "c1", `"base":"c1","patch":{"a":{"x":null},"b":{"c":"5"}}`))
	second := Tree{"a": Tree{"y": "2"}, "b": Tree{"c": "5"}, "keep": Tree{"k": "4"}}
	expectNext(t, w, State{Version: 2, Value: second})
	if got, want := ChangedPaths(first.Value, second), []string{"/a/x", "/b", "/keep/k"}; !reflect.DeepEqual(got, want) {
		t.Errorf("the changed paths are %v; want %v", got, want)
	}
	node.Set(enveloping(3, "c2", `"base":"c2","patch":{}`))
	expectNext(t, w, State{Version: 3, Value: second})
}

func TestAnUnusablePatchLeadsToAWholeRead(t *testing.T) {
	for _, fields := range []string{`"base":"other","patch":{"a":"2"}`, `"base":"c1","patch":{"a":2}`, `"base":"c1","patch":"2"`} {
		node := fakenode.Start(t, enveloping(1, "", `"value":{"a":"1"}`))
		w := watchOf(t, node)
		expectNext(t, w, State{Version: 1, Value: Tree{"a": "1"}})
		node.Set(enveloping(2, "c1", fields))
		expectNext(t, w, State{Version: 2, Value: "whole"})
	}
}

func TestChangedPathsOfValuesThatAreNotBothTrees(t *testing.T) {
	for _, pair := range [][2]any{{nil, Tree{}}, {Tree{}, "a"}, {"a", "b"}} {
		if got := ChangedPaths(pair[0], pair[1]); !reflect.DeepEqual(got, []string{"/"}) {
			t.Errorf("%v gives %v", pair, got)
		}
	}
}
