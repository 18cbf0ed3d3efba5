// Package background does file I/O and logging outside of the gateway's loops. A call to a hung file system can't be
// cancelled, so the loops must be able to continue without its result.
package background

import (
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

// Task runs one function at a time in the background, and passes it the previous result. It is not safe for concurrent use.
type Task[T any] struct {
	// Last is the newest result. The work must not change what it refers to.
	Last    T
	running chan T
	// How long the last work took. The work's goroutine writes this field before it sends its result.
	took time.Duration
}

// Run starts the work, and waits at most `timeout` for its result. If earlier work is still running, Run starts nothing. If
// the last work took longer than `timeout`, Run does not wait, so that a slow folder does not delay each turn of a loop.
func (t *Task[T]) Run(timeout time.Duration, work func(last T) T) {
	if t.IsStuck() {
		select {
		case t.Last = <-t.running:
		default:
			return
		}
	}
	result := make(chan T, 1)
	if t.took > timeout {
		timeout = 0
	}
	go func(last T, began time.Time) {
		next := work(last)
		t.took = time.Since(began)
		result <- next
	}(t.Last, time.Now())
	select {
	case t.Last = <-result:
		t.running = nil
	case <-time.After(timeout):
		t.running = result
	}
}

// IsStuck tells whether the work was still running when the last Run returned.
func (t *Task[T]) IsStuck() bool {
	return t.running != nil
}

const maxFileBytes = 4 << 20

// ReadFile reads a regular file of at most 4 MiB. It checks the type first, because even opening a FIFO or a device can block.
func ReadFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFileBytes {
		return nil, fmt.Errorf("%s is not a regular file of at most %d MiB", path, maxFileBytes>>20)
	}
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, maxFileBytes))
}
