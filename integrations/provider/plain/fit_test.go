package plain

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

var (
	stateType = tftypes.Object{AttributeTypes: map[string]tftypes.Type{"value": tftypes.DynamicPseudoType}}
	names     = []string{"0", "1", "2", "a", "b", "20240131"}
)

func pick[T any](random *rand.Rand, choices []T) T {
	return choices[random.IntN(len(choices))]
}

func randomType(random *rand.Rand, depth int) tftypes.Type {
	if depth == 0 || random.IntN(6) == 0 {
		return pick(random, []tftypes.Type{tftypes.String, tftypes.Number, tftypes.Bool})
	}
	first, second := randomType(random, depth-1), randomType(random, depth-1)
	return pick(random, []tftypes.Type{
		tftypes.Map{ElementType: first}, tftypes.List{ElementType: first}, tftypes.Tuple{ElementTypes: []tftypes.Type{first, second}},
		tftypes.Object{AttributeTypes: map[string]tftypes.Type{"a": first, pick(random, names): second}},
	})
}

func randomOfType(random *rand.Rand, wanted tftypes.Type) any {
	list, object := []any{}, Object{}
	switch wanted := wanted.(type) {
	case tftypes.Map:
		for range random.IntN(4) {
			object[pick(random, names)] = randomOfType(random, wanted.ElementType)
		}
		return object
	case tftypes.Object:
		for _, name := range slices.Sorted(maps.Keys(wanted.AttributeTypes)) {
			object[name] = randomOfType(random, wanted.AttributeTypes[name])
		}
		return object
	case tftypes.List:
		for range random.IntN(4) {
			list = append(list, randomOfType(random, wanted.ElementType))
		}
		return list
	case tftypes.Tuple:
		return mapSlice(wanted.ElementTypes, func(item tftypes.Type) any { return randomOfType(random, item) })
	}
	return pick(random, slices.DeleteFunc(slices.Clone(leaves), func(leaf any) bool { return !typeOf(leaf).Equal(wanted) }))
}

// drifted replaces, adds or deletes one part of a stored tree.
func drifted(random *rand.Rand, tree any) any {
	branch, isBranch := tree.(Object)
	if !isBranch || random.IntN(5) == 0 {
		other, _ := Stored(pick(random, []any{randomValue(random, 2), Object{}, absentText, jsonPrefix + "1"}))
		return other
	}
	name := pick(random, append(slices.Sorted(maps.Keys(branch)), pick(random, names)))
	branch = maps.Clone(branch)
	if branch[name] = drifted(random, branch[name]); branch[name] == nil {
		delete(branch, name)
	}
	tree, _ = Stored(branch)
	return tree
}

var withholder = Withheld{}.Withholder()

// refreshed returns the state as it comes back from OpenTofu.
func refreshed(t *testing.T, state tftypes.Value, value any) tftypes.Value {
	sent, err := tfprotov6.NewDynamicValue(stateType, withholder.With(state, Object{"value": value}))
	if err == nil {
		state, err = sent.Unmarshal(stateType)
	}
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func stateOf(wanted tftypes.Type, value any) tftypes.Value {
	return tftypes.NewValue(stateType, map[string]tftypes.Value{"value": As(wanted, value)})
}

func valueIn(state tftypes.Value) any {
	return withholder.table.Revealed(Of(state)).(Object)["value"]
}

// shownIn returns the JSON of what OpenTofu has, with `*` for each token.
func shownIn(state tftypes.Value) string {
	var attributes map[string]tftypes.Value
	must(state.As(&attributes))
	return regexp.MustCompile(`\(withheld \w+\)`).ReplaceAllString(jsonOf(Of(attributes["value"])), "*")
}

// storedAt follows the steps of a path through a stored tree.
func storedAt(tree any, path *tftypes.AttributePath) any {
	for _, step := range path.Steps()[1:] {
		branch, _ := tree.(Object)
		tree = branch[fmt.Sprint(step)]
	}
	return tree
}

func TestEachPathOfAStateSurvivesDrift(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		wanted := randomType(random, 3)
		state := stateOf(wanted, randomOfType(random, wanted))
		if valueIn(state) == nil {
			continue
		}
		tree, _ := Stored(valueIn(state))
		// Each of these may be sensitive, for as long as something is stored there.
		var paths []*tftypes.AttributePath
		must(tftypes.Walk(state, func(path *tftypes.AttributePath, _ tftypes.Value) (bool, error) {
			if len(path.Steps()) > 0 && storedAt(tree, path) != nil {
				paths = append(paths, tftypes.NewAttributePathWithSteps(path.Steps()))
			}
			return true, nil
		}))
		for range 4 {
			before := state
			tree = drifted(random, tree)
			state = refreshed(t, state, ShapedLike(tree, valueIn(state)))
			if again, err := Stored(valueIn(state)); err != nil || !reflect.DeepEqual(again, tree) {
				t.Fatalf("%v\nwith %#v\nis %v,\nwhich is stored as %#v", before, tree, state, again)
			}
			paths = slices.DeleteFunc(paths, func(path *tftypes.AttributePath) bool { return storedAt(tree, path) == nil })
			for _, path := range paths {
				if _, _, err := tftypes.WalkAttributePath(state, path); err != nil {
					t.Fatalf("%v\nwith %#v\nis %v,\nwhich lacks %v", before, tree, state, path)
				}
			}
		}
	}
}

func TestPlaceholdersStandOnlyForWhatDoesNotFit(t *testing.T) {
	texts, numbers := tftypes.Map{ElementType: tftypes.String}, tftypes.List{ElementType: tftypes.Number}
	users := tftypes.Map{ElementType: tftypes.Object{AttributeTypes: map[string]tftypes.Type{"id": tftypes.Number}}}
	textSets, numberSets := tftypes.Map{ElementType: tftypes.Set{ElementType: tftypes.String}}, tftypes.Map{ElementType: tftypes.Set{ElementType: tftypes.Number}}
	for _, c := range []struct {
		like            tftypes.Type
		old, new, shown string
	}{
		{texts, `{"a": "x"}`, `{"a": "x", "b": "y"}`, `{"a": "x", "b": "y"}`},
		{texts, `{"a": "x"}`, `{"a": "x", "b": {"c": 1}}`, `{"a": "x", "b": "(metad: JSON) {\"c\":1}"}`},
		{textSets, `{"a": ["x"]}`, `{"a": ["x", "y"]}`, `{"a": ["x", "y"]}`},
		{textSets, `{"a": ["x"]}`, `{"a": ["x", "x"], "b": "y"}`, `{"a": ["(metad: whole) [\"x\",\"x\"]"], "b": ["(metad: whole) \"y\""]}`},
		{numberSets, `{"a": [1]}`, `{"a": [2, 1]}`, `{"a": [2, 1]}`},
		{numbers, `[1, 2]`, `[1, 2, 3]`, `[1, 2, 3]`},
		{tftypes.DynamicPseudoType, `["a", 2]`, `{"1": 2}`, `["(metad: absent)", 2]`},
		{numbers, `[1]`, `{"0": 1, "20240131": 2}`, `[1, {"(metad: rest)/": {"(metad: patch) [\"/20240131\",\"*\"]": null}}]`},
		{tftypes.DynamicPseudoType, `[1]`, `{"0": 1}`, `[1, {"(metad: rest)/": {}}]`},
		{tftypes.Map{ElementType: tftypes.Number}, `{"pin": 1234}`, `{"pin": "1234x"}`, `{"pin": null, "(metad: patch) [\"/pin\",\"*\"]": null}`},
		{texts, `{"a": "db-1", "b": "x"}`, `{"b": "x", "c": "db-1", "d": "x"}`, `{"b": "x", "c": "db-1", "d": "x"}`},
		{texts, `{"a": "db-1", "b": "db-2"}`, `{"a": "db-2", "b": "db-1"}`, `{"a": "db-2", "b": "db-1"}`},
		{numbers, `[1, 1234, 5678]`, `[1, 1234, 5678, 9]`, `[1, 1234, 5678, 9]`},
		{tftypes.DynamicPseudoType, `["ann", "db-1", 1234]`, `["db-1", 1234]`, `["db-1", 1234]`},
		{tftypes.Map{ElementType: texts}, `{"a": {}}`, `{"a": {}, "b": "x"}`, `{"a": {}, "b": null, "(metad: patch) [\"/b\",\"*\"]": null}`},
		{
			tftypes.Map{ElementType: tftypes.Tuple{ElementTypes: []tftypes.Type{tftypes.Number}}}, `{}`, `{"a": {"0": 1, "b": 2}}`,
			`{"a": [1], "(metad: patch) [\"/a/b\",\"*\"]": null}`,
		},
		{users, `{"a": {"id": 1}}`, `{"a": {}}`, `{"a": {"id": null}, "(metad: patch) [\"/a/id\"]": null}`},
	} {
		state := refreshed(t, stateOf(c.like, parsed(t, c.old)), parsed(t, c.new))
		if shown := shownIn(state); shown != jsonOf(parsed(t, c.shown)) {
			t.Errorf("%s is shown as %s", c.new, shown)
		}
		if !reflect.DeepEqual(valueIn(state), parsed(t, c.new)) {
			t.Errorf("%s comes back as %#v", c.new, valueIn(state))
		}
	}
}

func TestARefreshKeepsTheTypeOfMembers(t *testing.T) {
	texts, numbers := tftypes.Set{ElementType: tftypes.String}, tftypes.Set{ElementType: tftypes.Number}
	for _, c := range []struct {
		like     tftypes.Type
		old, new string
	}{
		{tftypes.Map{ElementType: texts}, `{"a": ["x"]}`, `{"a": ["z", "y"]}`},
		{tftypes.Map{ElementType: numbers}, `{"a": [1, 2], "b": [3]}`, `{"a": [1, 2]}`},
		{tftypes.List{ElementType: texts}, `[["x"]]`, `[["x"], ["z", "y"]]`},
		{tftypes.List{ElementType: tftypes.List{ElementType: tftypes.String}}, `[["a"], ["b"]]`, `[["a"], [1]]`},
	} {
		var attributes map[string]tftypes.Value
		must(refreshed(t, stateOf(c.like, parsed(t, c.old)), parsed(t, c.new)).As(&attributes))
		if got := attributes["value"].Type(); !got.Equal(c.like) {
			t.Errorf("%s has the type %v", c.new, got)
		}
	}
}

func TestTheItemsOfAListKeepTheirTypeThroughAnyDrift(t *testing.T) {
	state := stateOf(tftypes.List{ElementType: tftypes.Number}, parsed(t, `[1, 2]`))
	for _, drift := range []string{`["x", 2]`, `[{"a": 1}, true]`, `{"1": 2}`, `{"0": "x", "name": 1}`, `[3]`} {
		state = refreshed(t, state, parsed(t, drift))
		first, _, err := tftypes.WalkAttributePath(state, tftypes.NewAttributePath().WithAttributeName("value").WithElementKeyInt(0))
		if err != nil || !first.(tftypes.Value).Type().Is(tftypes.Number) {
			t.Errorf("%s: %v, %v", drift, first, err)
		}
	}
}

func TestANumberThatHasBeenATextFitsItsListAgain(t *testing.T) {
	state := refreshed(t, stateOf(tftypes.List{ElementType: tftypes.Number}, parsed(t, `[1]`)), parsed(t, `["x"]`))
	if shown := shownIn(refreshed(t, state, ShapedLike(Object{"0": "5"}, valueIn(state)))); shown != "[5]" {
		t.Error(shown)
	}
}

func TestStoredRefusesAnInfiniteNumber(t *testing.T) {
	for _, number := range []json.Number{"+Inf", "-Inf"} {
		if _, err := Stored([]any{number}); err == nil {
			t.Errorf("%s is accepted", number)
		}
	}
}
