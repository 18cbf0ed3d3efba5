package client

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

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

func TestModifyingAValueDoesNotAffectLaterOnes(t *testing.T) {
	node := fakenode.Start(t, enveloping(1, "", `"value":{"a":{"x":"1"},"keep":{"k":"2"}}`))
	w := watchOf(t, node)
	for version := 2; version <= 4; version++ {
		state, err := w.Next(t.Context(), Claim{}, time.Minute)
		want := Tree{"a": Tree{"x": fmt.Sprint(version - 1)}, "keep": Tree{"k": "2"}}
		if err != nil || !reflect.DeepEqual(state.Value, want) {
			t.Fatalf("got %v, %v; want %v", state.Value, err, want)
		}
		delete(state.Value.(Tree)["keep"].(Tree), "k")
		state.Value.(Tree)["added"] = "3"
		base := fmt.Sprint("c", version-1)
		node.Set(enveloping(version, base, fmt.Sprintf(`"base":%q,"patch":{"a":{"x":"%d"}}`, base, version)))
	}
}

func TestPatchesLeaveEarlierSharedValuesUnchanged(t *testing.T) {
	node := fakenode.Start(t, enveloping(1, "", `"value":{"a":{"x":"1","y":"2"},"b":"3","keep":{"k":"4"}}`))
	w := watchOf(t, node)
	w.client.options.SharedValues = true
	first, err := w.Read(t.Context(), Claim{})
	if err != nil {
		t.Fatal(err)
	}
	node.Set(enveloping(2, "c1", `"base":"c1","patch":{"a":{"x":null},"b":{"c":"5"}}`))
	second := Tree{"a": Tree{"y": "2"}, "b": Tree{"c": "5"}, "keep": Tree{"k": "4"}}
	expectNext(t, w, State{Version: 2, Value: second})
	if got, want := ChangedPaths(first.Value, second), []string{"/a/x", "/b"}; !reflect.DeepEqual(got, want) {
		t.Errorf("the changed paths are %v; want %v", got, want)
	}
	node.Set(enveloping(3, "c2", `"base":"c2","patch":{}`))
	expectNext(t, w, State{Version: 3, Value: second})
	if reflect.ValueOf(w.last.Value.(Tree)["keep"]).UnsafePointer() != reflect.ValueOf(first.Value.(Tree)["keep"]).UnsafePointer() {
		t.Error("an unchanged branch was copied")
	}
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

// BenchmarkOneChangedValue compares a patch with a whole read of 20,000 values. Without SharedValues, a patch also
// needs the copy.
func BenchmarkOneChangedValue(b *testing.B) {
	hosts := make([]string, 2000)
	for i := range hosts {
		hosts[i] = fmt.Sprintf(`"i-%d":{"a":"1","b":"2","c":"3","d":"4","e":"5","f":"6","g":"7","h":"8","i":"9","j":"0"}`, i)
	}
	var base snapshot
	for _, fields := range []string{`"value":{` + strings.Join(hosts, ",") + `}`, `"patch":{"i-7":{"a":"2"}},"base":"c"`} {
		r := response{status: http.StatusOK, body: []byte(`{"version":1,"stale":false,"access":"own","cursor":"c",` + fields + `}`)}
		b.Run(fields[1:6], func(b *testing.B) {
			for b.Loop() {
				next, err := r.envelopedState(base)
				if err != nil {
					b.Fatal(err)
				}
				base = next
			}
		})
	}
	b.Run("copy", func(b *testing.B) {
		for b.Loop() {
			cloned(base.Value.(Tree))
		}
	})
}

func TestChangedPathsOfValuesThatAreNotBothTrees(t *testing.T) {
	for _, pair := range [][2]any{{nil, Tree{}}, {Tree{}, "a"}, {"a", "b"}} {
		if got := ChangedPaths(pair[0], pair[1]); !reflect.DeepEqual(got, []string{"/"}) {
			t.Errorf("%v gives %v", pair, got)
		}
	}
}
