package render

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file has the template functions for arithmetic and comparison. They behave like those of yunify's fork of confd.

// number is an operand. All metadata is text, so the fork of confd calculates with strings too.
type number struct {
	isInt   bool
	asInt   int
	asFloat float64
}

func intNumber(n int) number { return number{isInt: true, asInt: n, asFloat: float64(n)} }

func toNumber(operand any) (number, error) {
	switch value := reflect.ValueOf(operand); {
	case value.CanInt():
		return intNumber(int(value.Int())), nil
	case value.CanUint():
		return intNumber(int(value.Uint())), nil
	case value.CanFloat():
		return number{asFloat: value.Float()}, nil
	case value.Kind() != reflect.String:
		return number{}, fmt.Errorf("expected a number, not %T", operand)
	case strings.Contains(value.String(), "."):
		parsed, err := strconv.ParseFloat(value.String(), 64)
		return number{asFloat: parsed}, err
	default:
		parsed, err := strconv.Atoi(value.String())
		return intNumber(parsed), err
	}
}

func toNumbers(a, b any) (number, number, error) {
	left, leftErr := toNumber(a)
	right, rightErr := toNumber(b)
	return left, right, errors.Join(leftErr, rightErr)
}

func add[T int | float64](a, b T) T      { return a + b }
func subtract[T int | float64](a, b T) T { return a - b }
func multiply[T int | float64](a, b T) T { return a * b }

func arithmetic(onInt func(a, b int) int, onFloat func(a, b float64) float64) func(a, b any) (any, error) {
	return func(a, b any) (any, error) {
		left, right, err := toNumbers(a, b)
		if left.isInt && right.isInt {
			return onInt(left.asInt, right.asInt), err
		}
		return onFloat(left.asFloat, right.asFloat), err
	}
}

func divide(a, b any) (any, error) {
	left, right, err := toNumbers(a, b)
	switch {
	case err != nil:
		return nil, err
	case right.asFloat == 0:
		return nil, errors.New("division by zero")
	case left.isInt && right.isInt:
		return left.asInt / right.asInt, nil
	}
	return left.asFloat / right.asFloat, nil
}

func modulo(a, b any) (int, error) {
	left, right, err := toNumbers(a, b)
	if err != nil || !left.isInt || !right.isInt || right.asInt == 0 {
		return 0, fmt.Errorf("expected an integer and a nonzero integer divisor, not %v and %v", a, b)
	}
	return left.asInt % right.asInt, nil
}

func minOrMax(pick func(a, b float64) float64) func(a, b any) (float64, error) {
	return func(a, b any) (float64, error) {
		left, right, err := toNumbers(a, b)
		return pick(left.asFloat, right.asFloat), err
	}
}

func equalsAny(a, b any, more ...any) bool {
	return slices.ContainsFunc(append([]any{b}, more...), func(other any) bool {
		if left, right, err := toNumbers(a, other); err == nil {
			return left.asFloat == right.asFloat
		}
		return reflect.DeepEqual(a, other)
	})
}

func ordering(holds func(a, b float64) bool) func(a, b any) bool {
	return func(a, b any) bool {
		left, isLeftWord := sortValue(a)
		right, isRightWord := sortValue(b)
		if isLeftWord && isRightWord {
			return holds(float64(strings.Compare(a.(string), b.(string))), 0)
		}
		return holds(left, right)
	}
}

// sortValue returns the number by which lt, le, gt and ge compare an operand. It is zero for a word: a string that is not a
// number.
func sortValue(operand any) (size float64, isWord bool) {
	switch value := operand.(type) {
	case string:
		parsed, err := strconv.ParseFloat(value, 64)
		return parsed, err != nil
	case time.Time:
		return float64(value.Unix()), false
	}
	if value := reflect.ValueOf(operand); value.Kind() == reflect.Slice || value.Kind() == reflect.Map {
		return float64(value.Len()), false
	}
	n, _ := toNumber(operand)
	return n.asFloat, false
}
