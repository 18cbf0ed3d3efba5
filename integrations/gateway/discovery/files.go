package discovery

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"metad/integrations/gateway/background"
)

// files holds the parsed files of a folder by name, so that only changed ones are read again.
type files[T any] map[string]parsedFile[T]

type parsedFile[T any] struct {
	info  fs.FileInfo
	value T
	// Why the file could not be read or parsed. The value is then that of an earlier read, or zero.
	err error
}

// refresh reads the changed files, and returns a new map. If a read fails, it keeps the earlier value, so that a shortage of
// file descriptors cuts no guest off.
func (known files[T]) refresh(folder, suffix string, parse func([]byte) (T, error)) files[T] {
	entries, err := os.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return known
	}
	current := make(files[T], len(entries))
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), suffix) {
			continue
		}
		path := filepath.Join(folder, entry.Name())
		file := known[entry.Name()]
		if info, err := os.Stat(path); err != nil {
			file.info, file.err = nil, err
		} else if !isUnchanged(file.info, info) {
			var text []byte
			if text, file.err = background.ReadFile(path); file.err == nil {
				file.info = info
				file.value, file.err = parse(text)
			}
		}
		if !errors.Is(file.err, fs.ErrNotExist) {
			current[entry.Name()] = file
		}
	}
	return current
}

func isUnchanged(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}
