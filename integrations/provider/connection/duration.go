package connection

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

const (
	day = 24 * time.Hour
	// A time.Duration overflows at 292 years.
	maxTimeout = 100 * 365 * day
)

var (
	durationPattern = regexp.MustCompile(`^(?:\d{1,12}(?:\.\d{1,6})? ?(?:ms|[smhdwy])){1,7}$`)
	partPattern     = regexp.MustCompile(`([\d.]+) ?([a-z]+)`)
	units           = map[string]time.Duration{
		"ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": day, "w": 7 * day, "y": 365 * day,
	}
)

// ParseTimeout reads a positive duration as metadctl does, such as "1h30m" or "1d". It also accepts Go's own syntax.
func ParseTimeout(text string) (time.Duration, error) {
	timeout, err := time.ParseDuration(text)
	if err != nil && durationPattern.MatchString(text) {
		var sum float64
		for _, part := range partPattern.FindAllStringSubmatch(text, -1) {
			// The pattern has checked the number.
			number, _ := strconv.ParseFloat(part[1], 64)
			sum += number * float64(units[part[2]])
		}
		timeout = time.Duration(min(sum, float64(maxTimeout)))
	}
	if timeout <= 0 {
		return 0, fmt.Errorf(`timeout: expected a duration such as "90s", "5m" or "1d", not %q`, text)
	}
	return timeout, nil
}
