package plain

import (
	"crypto/rand"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

var tokenPattern = regexp.MustCompile(`^\(withheld [A-Z2-7]{10}\)$`)

// Withheld keeps possible secrets out of OpenTofu's output. If a refresh finds a value at a place where OpenTofu would print it,
// the state gets a random token instead. This table maps each token to its value. It is kept in the private state, which no
// command prints.
type Withheld map[string]any

// Withholder builds the Withheld table during one refresh. A value keeps its earlier token, so that it does not look changed.
type Withholder struct {
	table Withheld
	// The token for each value, by the value's JSON.
	tokens map[string]string
}

// Withholder returns a Withholder that starts with a copy of this table.
func (w Withheld) Withholder() Withholder {
	h := Withholder{Withheld{}, map[string]string{}}
	for token, part := range w {
		h.table[token], h.tokens[jsonOf(part)] = part, token
	}
	return h
}

// Token returns the token for a value, and creates one if there is none yet.
func (h Withholder) Token(part any) string {
	if h.table.has(part) {
		return part.(string)
	}
	key := jsonOf(part)
	if h.tokens[key] == "" {
		h.tokens[key] = "(withheld " + rand.Text()[:10] + ")"
		h.table[h.tokens[key]] = h.table.Revealed(part)
	}
	return h.tokens[key]
}

// Table returns the entries whose tokens are in this state.
func (h Withholder) Table(state any) Withheld {
	return h.table.UsedBy(state)
}

func (w Withheld) has(token any) bool {
	text, _ := token.(string)
	_, isPresent := w[text]
	return isPresent
}

// Revealed replaces each token in `value` by the value that it stands for.
func (w Withheld) Revealed(value any) any {
	if w.has(value) {
		return w[value.(string)]
	}
	return MapChildren(value, func(_ string, part any) any { return w.Revealed(part) })
}

// UsedBy returns the entries whose tokens are in `value`, or nil if there are none.
func (w Withheld) UsedBy(value any) (used Withheld) {
	eachLeaf(value, func(leaf any) {
		if token, _ := leaf.(string); w.has(token) {
			if used == nil {
				used = Withheld{}
			}
			used[token] = w[token]
		}
	})
	return used
}

// FillTokensFrom replaces each token by the value at the same path in `fresh`. It is for a state whose Withheld table is lost.
func FillTokensFrom(state, fresh any) any {
	if isToken(state) {
		return fresh
	}
	freshParts := childrenOf(fresh)
	return MapChildren(state, func(name string, part any) any { return FillTokensFrom(part, freshParts[name]) })
}

func isToken(value any) bool {
	text, _ := value.(string)
	return tokenPattern.MatchString(text)
}

// MapChildren converts each member or item of a branch. It returns a leaf unchanged.
func MapChildren(value any, convert func(name string, part any) any) any {
	switch value := value.(type) {
	case []any:
		items := slices.Clone(value)
		for i, item := range items {
			items[i] = convert(fmt.Sprint(i), item)
		}
		return items
	case Object:
		members := maps.Clone(value)
		for name, member := range members {
			members[name] = convert(name, member)
		}
		return members
	}
	return value
}

func eachLeaf(value any, visit func(leaf any)) {
	if !isBranch(value) {
		visit(value)
	}
	for _, part := range childrenOf(value) {
		eachLeaf(part, visit)
	}
}
