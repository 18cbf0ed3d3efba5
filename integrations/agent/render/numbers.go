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

// number is an operand. All metadata is text, so the fork of confd calculates with strings too.
type number struct {
	isWhole bool
	whole   int
	real    float64
}

func whole(n int) number { return number{isWhole: true, whole: n, real: float64(n)} }

func toNumber(operand any) (number, error) {
	switch value := reflect.ValueOf(operand); {
	case value.CanInt():
		return whole(int(value.Int())), nil
	case value.CanUint():
		return whole(int(value.Uint())), nil
	case value.CanFloat():
		return number{real: value.Float()}, nil
	case value.Kind() != reflect.String:
		return number{}, fmt.Errorf("expected a number, not %T", operand)
	case strings.Contains(value.String(), "."):
		parsed, err := strconv.ParseFloat(value.String(), 64)
		return number{real: parsed}, err
	default:
		parsed, err := strconv.Atoi(value.String())
		return whole(parsed), err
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

func arithmetic(onWhole func(a, b int) int, onReal func(a, b float64) float64) func(a, b any) (any, error) {
	return func(a, b any) (any, error) {
		left, right, err := toNumbers(a, b)
		if left.isWhole && right.isWhole {
			return onWhole(left.whole, right.whole), err
		}
		return onReal(left.real, right.real), err
	}
}

func divide(a, b any) (any, error) {
	left, right, err := toNumbers(a, b)
	switch {
	case err != nil:
		return nil, err
	case right.real == 0:
		return nil, errors.New("division by zero")
	case left.isWhole && right.isWhole:
		return left.whole / right.whole, nil
	}
	return left.real / right.real, nil
}

func modulo(a, b any) (int, error) {
	left, right, err := toNumbers(a, b)
	if err != nil || !left.isWhole || !right.isWhole || right.whole == 0 {
		return 0, fmt.Errorf("expected an integer and an integer other than zero, not %v and %v", a, b)
	}
	return left.whole % right.whole, nil
}

func extreme(pick func(a, b float64) float64) func(a, b any) (float64, error) {
	return func(a, b any) (float64, error) {
		left, right, err := toNumbers(a, b)
		return pick(left.real, right.real), err
	}
}

func equalsAny(a, b any, more ...any) bool {
	return slices.ContainsFunc(append([]any{b}, more...), func(other any) bool {
		if left, right, err := toNumbers(a, other); err == nil {
			return left.real == right.real
		}
		return reflect.DeepEqual(a, other)
	})
}

func ordering(holds func(a, b float64) bool) func(a, b any) bool {
	return func(a, b any) bool {
		left, isLeftWord := magnitude(a)
		right, isRightWord := magnitude(b)
		if isLeftWord && isRightWord {
			return holds(float64(strings.Compare(a.(string), b.(string))), 0)
		}
		return holds(left, right)
	}
}

// magnitude is zero for a word, which is a string that is not a number.
func magnitude(operand any) (size float64, isWord bool) {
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
	return n.real, false
}
