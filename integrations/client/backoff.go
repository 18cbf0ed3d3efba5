package client

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff is a pause that doubles with each failure.
type Backoff struct {
	First, Max time.Duration
}

// After returns the pause after this many failures in a row. Up to a quarter is taken off at random, so that clients spread out.
func (b Backoff) After(failures int) time.Duration {
	if failures <= 0 {
		return 0
	}
	pause := min(b.First<<min(failures-1, 20), b.Max)
	return pause - rand.N(pause/4+1)
}

// Sleep returns after the duration, or when the context ends.
func Sleep(ctx context.Context, duration time.Duration) {
	select {
	case <-time.After(duration):
	case <-ctx.Done():
	}
}
