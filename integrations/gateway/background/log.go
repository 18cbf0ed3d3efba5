package background

import (
	"bytes"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

const maxWaitingLines = 4096

// Log queues lines for a writer that may stall, such as the journal. If the queue is full, it drops new lines, and later logs
// their number.
type Log struct {
	jobs    chan func()
	to      io.Writer
	dropped atomic.Int64
}

func NewLog(to io.Writer) *Log {
	l := &Log{jobs: make(chan func(), maxWaitingLines), to: to}
	go func() {
		for job := range l.jobs {
			if count := l.dropped.Swap(0); count > 0 {
				fmt.Fprintf(to, "level=WARN msg=\"the log has stalled\" dropped_lines=%d\n", count)
			}
			job()
		}
	}()
	return l
}

func (l *Log) Write(line []byte) (int, error) {
	line = bytes.Clone(line)
	select {
	case l.jobs <- func() { l.to.Write(line) }:
	default:
		l.dropped.Add(1)
	}
	return len(line), nil
}

// Flush waits until the queued lines are written, or until `timeout` has passed.
func (l *Log) Flush(timeout time.Duration) {
	done := make(chan struct{})
	go func() { l.jobs <- func() { close(done) } }()
	select {
	case <-done:
	case <-time.After(timeout):
	}
}
