package state

import (
	"bytes"
	"io"
)

// The list is emptied when it reaches this size.
const maxWriteLogBytes = 1 << 20

// WriteLog tells an agent with -watch which destination files other agent processes, such as one with -once, have replaced. They
// append to a list, and a WriteLog remembers how far it has read. The list is stored in the lock file, because the processes
// may have different state folders.
type WriteLog struct {
	Locks Locks
	// How much of the list this process has read.
	offset int64
}

// Add puts a destination on the list. The caller has locked it.
func (w *WriteLog) Add(dest string) {
	file, err := w.Locks.open()
	if err != nil {
		return
	}
	defer file.Close()
	if size, _ := file.Seek(0, io.SeekEnd); size >= maxWriteLogBytes {
		_ = file.Truncate(0)
	}
	_, _ = file.Write(logEntry(dest))
}

// HasNewEntries tells whether the list has changed since the last Read.
func (w *WriteLog) HasNewEntries() bool {
	file, err := w.Locks.open()
	if err != nil {
		return false
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd)
	return size != w.offset
}

// Read returns a function that tells whether a destination was added since the last call. If the list has been emptied
// meanwhile, the function is true for all destinations.
func (w *WriteLog) Read() (wasWritten func(dest string) bool) {
	var added []byte
	var wasTruncated bool
	if file, err := w.Locks.open(); err == nil {
		defer file.Close()
		size, _ := file.Seek(0, io.SeekEnd)
		added, _ = io.ReadAll(io.NewSectionReader(file, w.offset, max(size-w.offset, 0)))
		wasTruncated, w.offset = size < w.offset, size
	}
	return func(dest string) bool { return wasTruncated || bytes.Contains(added, logEntry(dest)) }
}

func logEntry(dest string) []byte {
	return []byte("\x00" + dest + "\x00")
}
