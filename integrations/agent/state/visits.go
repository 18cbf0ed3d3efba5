package state

import (
	"bytes"
	"io"
)

// The list is emptied when it reaches this size.
const maxVisitBytes = 1 << 20

// Visits tells a watching agent which destinations runs without --watch have replaced. Those runs append to a list, and a
// Visits remembers how far it has read. The list is stored in the lock file, because runs may have different state folders.
type Visits struct {
	Locks Locks
	// How much of the list this run has read.
	offset int64
}

// Add puts a destination on the list. The caller has locked it.
func (v *Visits) Add(dest string) {
	file, err := v.Locks.open()
	if err != nil {
		return
	}
	defer file.Close()
	if size, _ := file.Seek(0, io.SeekEnd); size >= maxVisitBytes {
		_ = file.Truncate(0)
	}
	_, _ = file.Write(visitOf(dest))
}

// HasNews tells whether the list has changed since the last Read.
func (v *Visits) HasNews() bool {
	file, err := v.Locks.open()
	if err != nil {
		return false
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd)
	return size != v.offset
}

// Read returns a function that tells whether a destination was added since the last call. If the list has been emptied
// meanwhile, the function is true for all destinations.
func (v *Visits) Read() (isVisited func(dest string) bool) {
	var added []byte
	var isCut bool
	if file, err := v.Locks.open(); err == nil {
		defer file.Close()
		size, _ := file.Seek(0, io.SeekEnd)
		added, _ = io.ReadAll(io.NewSectionReader(file, v.offset, max(size-v.offset, 0)))
		isCut, v.offset = size < v.offset, size
	}
	return func(dest string) bool { return isCut || bytes.Contains(added, visitOf(dest)) }
}

func visitOf(dest string) []byte {
	return []byte("\x00" + dest + "\x00")
}
