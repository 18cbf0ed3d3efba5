package state

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"metad/integrations/internal/durable"
)

// F_OFD_GETLK and F_OFD_SETLK. Such a lock belongs to the open file, so a command can inherit it.
const (
	testLock = 36
	setLock  = 37
)

// LockKind tells the two locks of a destination apart.
type LockKind int64

const (
	// Writing is held for all destinations of an agent process at once, while it compares and replaces files.
	Writing LockKind = iota
	// Reloading is held for all destinations of one reload command, from their comparison to the end of the command.
	Reloading
)

// ErrLocked means that another agent process, or a command of an earlier one, has locked one of the destinations.
var ErrLocked = errors.New("another agent process has locked the file")

// Locks keeps simultaneous agent processes of one user from working on the same destination, even if they have different state
// folders. Each lock is one byte of a shared file, which only that user can open. A lock on the destination's folder would let
// every user of the machine block the agent.
type Locks struct {
	// Candidates for the lock file. The first that can be opened is used.
	files []string
}

// NewLocks uses the state folder only if the usual place is not writable.
func NewLocks(folder string) Locks {
	usual := "/run/metad-agent.lock"
	if user := os.Geteuid(); user != 0 {
		usual = fmt.Sprintf("/tmp/metad-agent-%d.lock", user)
	}
	return Locks{[]string{usual, filepath.Join(folder, "lock")}}
}

// Take locks all destinations or none, and does not wait. The locks end when the last process has closed the file.
func (l Locks) Take(kind LockKind, dests []string) (*os.File, error) {
	file, err := l.open()
	if err != nil {
		return nil, err
	}
	for _, dest := range dests {
		if err := syscall.FcntlFlock(file.Fd(), setLock, lockRange(kind, dest)); err != nil {
			Release(file)
			if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
				return nil, fmt.Errorf("%w %s", ErrLocked, dest)
			}
			return nil, err
		}
	}
	return file, nil
}

// Release unlocks and closes the file, which may be nil. Closing alone is not enough, because a child process that is being
// started may still share the file.
func Release(file *os.File) {
	if file != nil {
		_ = syscall.FcntlFlock(file.Fd(), setLock, &syscall.Flock_t{Type: syscall.F_UNLCK})
		file.Close()
	}
}

// AreLocked tells whether Take would return ErrLocked. It takes no lock itself.
func (l Locks) AreLocked(kind LockKind, dests []string) bool {
	file, err := l.open()
	if err != nil {
		return false
	}
	defer file.Close()
	for _, dest := range dests {
		if lock := lockRange(kind, dest); syscall.FcntlFlock(file.Fd(), testLock, lock) == nil && lock.Type != syscall.F_UNLCK {
			return true
		}
	}
	return false
}

func (l Locks) open() (*os.File, error) {
	var problems []error
	for _, name := range l.files {
		file, err := openPrivate(name)
		if err == nil {
			return file, nil
		}
		problems = append(problems, err)
	}
	return nil, errors.Join(problems...)
}

func openPrivate(name string) (*os.File, error) {
	if err := durable.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(name, os.O_RDWR|os.O_APPEND|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if stat, err := file.Stat(); err != nil || int(stat.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		file.Close()
		return nil, fmt.Errorf("%s belongs to another user", name)
	}
	return file, nil
}

func lockRange(kind LockKind, dest string) *syscall.Flock_t {
	hash := sha256.Sum256([]byte(dest))
	return &syscall.Flock_t{Type: syscall.F_WRLCK, Start: int64(binary.BigEndian.Uint64(hash[:])>>3)*2 + int64(kind), Len: 1}
}
