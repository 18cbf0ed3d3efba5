package config

import (
	"fmt"
	"path"
	"regexp"
	"slices"
)

const maxPatterns = 16

// The nodes have the same rule. Of these characters, only `*` is special to path.Match.
var bridgePattern = regexp.MustCompile(`^[\w*][\w.+*-]{0,14}$`)

// Patterns are names of bridges, in which `*` stands for any text.
type Patterns []string

// Match tells whether one of the patterns matches the whole name.
func (p Patterns) Match(bridge string) bool {
	return bridge != "" && slices.ContainsFunc(p, func(pattern string) bool {
		matches, _ := path.Match(pattern, bridge)
		return matches
	})
}

func (p Patterns) check() error {
	if len(p) > maxPatterns {
		return fmt.Errorf("must list at most %d patterns, but has %d", maxPatterns, len(p))
	}
	for _, pattern := range p {
		if !bridgePattern.MatchString(pattern) {
			return fmt.Errorf("%q is neither the name of a bridge nor a pattern such as tn-*", pattern)
		}
	}
	return nil
}
