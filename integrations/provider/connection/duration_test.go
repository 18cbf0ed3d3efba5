package connection

import (
	"testing"
	"time"
)

func TestATimeoutHasTheUnitsOfMetadctlAndOfGo(t *testing.T) {
	for text, expected := range map[string]time.Duration{
		"90s": 90 * time.Second, "1d": day, "1.5d": 36 * time.Hour, "1d12h": 36 * time.Hour, "2w": 14 * day, "1y": 365 * day,
		"5 m": 5 * time.Minute, "1d250ms": day + 250*time.Millisecond, "1500us": 1500 * time.Microsecond, "9999y": maxTimeout,
	} {
		if got, err := ParseTimeout(text); got != expected || err != nil {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "5", "0", "0d", "-1d", "-5s", "d", "1D", "1day", "1d ", "1.d"} {
		if got, err := ParseTimeout(text); err == nil {
			t.Errorf("%q: %s", text, got)
		}
	}
}
