package provider

import (
	"math/big"
	"testing"
)

func TestOnlyRoundedNumbersWaiveTheChecksOfAPlan(t *testing.T) {
	fromText := func(text string) *big.Float {
		number, _, _ := big.ParseFloat(text, 10, 512, big.ToNearestEven)
		return number
	}
	for number, want := range map[*big.Float]bool{
		fromText("8080"): false, fromText("4611686018427387904"): false, fromText("18446744073709551616"): false,
		fromText("1e20"): false, fromText("1e400"): false, fromText("0.1"): false, big.NewFloat(0.5): false,
		fromText("18446744073709550000"): true, big.NewFloat(1.0 / (1 << 40)): true,
	} {
		if mayBeRounded(number) != want {
			t.Errorf("%s: want %v", number.Text('f', -1), want)
		}
	}
}
