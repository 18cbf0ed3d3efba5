package plain

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

var leaves = []any{
	nil, "", "a", "true", "80", "007", "1.10", "-0", "0.1", "1e3", "123456789012345678901", true, false, json.Number("80"), json.Number("-0.25"),
}

func randomValue(random *rand.Rand, depth int) any {
	shape := random.IntN(3)
	if depth == 0 || shape == 0 {
		return leaves[random.IntN(len(leaves))]
	}
	list, object := []any{}, Object{}
	for range random.IntN(4) {
		item := randomValue(random, depth-1)
		list = append(list, item)
		object[[]string{"0", "1", "2", "a"}[random.IntN(4)]] = item
	}
	if shape == 1 {
		return list
	}
	return object
}

// Otherwise a refresh would hide drift, or an apply would find a change that nobody has made.
func TestEachSpellingIsStoredAsItsTree(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		value, like := randomValue(random, 3), randomValue(random, 3)
		tree, _ := Stored(value)
		for _, spelled := range []any{ShapedLike(tree, like), ShapedLike(tree, value), WithLists(orEmpty(tree))} {
			inState := Of(As(tftypes.DynamicPseudoType, spelled))
			if again, err := Stored(inState); err != nil || !reflect.DeepEqual(again, tree) {
				t.Fatalf("%#v like %#v: %#v is stored as %#v", value, like, inState, again)
			}
		}
	}
}

func orEmpty(tree any) any {
	if tree == nil {
		return Object{}
	}
	return tree
}

func parsed(t *testing.T, text string) any {
	value, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func TestShapedLikeChangesOnlyWhatHasChanged(t *testing.T) {
	for _, c := range []struct{ tree, like, want string }{
		{`{"a": "1", "b": "2"}`, `{"a": "1", "b": 1, "c": []}`, `{"a": "1", "b": 2, "c": []}`},
		{`{"0": "2", "1": "x"}`, `["1"]`, `["2", "x"]`},
		{`{"0": "a", "2": "c"}`, `["a", "b", "c"]`, `{"0": "a", "2": "c"}`},
		{`{"0": "true", "1": "80", "2": "080", "3": "1.10"}`, `null`, `[true, 80, "080", "1.10"]`},
	} {
		if got := ShapedLike(parsed(t, c.tree), parsed(t, c.like)); !reflect.DeepEqual(got, parsed(t, c.want)) {
			t.Errorf("%s like %s: %#v", c.tree, c.like, got)
		}
	}
}

func TestStoredRefusesKeysThatArePaths(t *testing.T) {
	for _, key := range []string{"", ".", "..", "a/b"} {
		if _, err := Stored([]any{Object{key: "x"}}); err == nil {
			t.Errorf("%q is accepted", key)
		}
	}
}

func TestParseComposesUnicode(t *testing.T) {
	if got := parsed(t, `{"e\u0301": ["e\u0301"]}`); !reflect.DeepEqual(got, Object{"\u00e9": []any{"\u00e9"}}) {
		t.Errorf("%+q", got)
	}
}
