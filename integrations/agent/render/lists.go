package render

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
)

// This file has the template functions for lists: filter, reverse, seq and the sorts.

const maxSequenceLength = 1_000_000

// filter keeps the strings that match, and the pairs whose values match.
func filter(pattern string, list any) ([]any, error) {
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return nil, err
	}
	items := reflect.ValueOf(list)
	if items.Kind() != reflect.Slice {
		return nil, fmt.Errorf("expected a list, not %T", list)
	}
	kept := []any{}
	for _, value := range items.Seq2() {
		item := value.Interface()
		text, hasText := item.(string)
		if one, isPair := item.(pair); isPair {
			text, hasText = one.Value, true
		}
		if hasText && expression.MatchString(text) {
			kept = append(kept, item)
		}
	}
	return kept, nil
}

// reverse works in place, as do the sort functions. Templates that were written for confd may rely on that.
func reverse(list any) any {
	switch items := list.(type) {
	case []string:
		slices.Reverse(items)
	case []pair:
		slices.Reverse(items)
	}
	return list
}

func sortByLength(items []string) []string {
	slices.SortFunc(items, func(a, b string) int { return len(a) - len(b) })
	return items
}

func sortByKeyLength(items []pair) []pair {
	slices.SortFunc(items, func(a, b pair) int { return len(a.Key) - len(b.Key) })
	return items
}

func seq(first, last int) ([]int, error) {
	if last < first {
		return nil, nil
	}
	if uint(last-first) >= maxSequenceLength {
		return nil, fmt.Errorf("the sequence from %d to %d has more than %d numbers", first, last, maxSequenceLength)
	}
	numbers := make([]int, last-first+1)
	for i := range numbers {
		numbers[i] = first + i
	}
	return numbers, nil
}
