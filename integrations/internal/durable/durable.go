// Package durable changes files so that the change survives a power failure once the function has returned.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ReplaceFile atomically writes a file that only its owner can read, and creates its folder if necessary.
func ReplaceFile(path string, content []byte) error {
	next := path + ".new"
	os.Remove(next)
	defer os.Remove(next)
	if err := write(next, content, os.O_EXCL); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

// WriteFile is like ReplaceFile, but writes in place. Several processes may write the same content at once, but a crash can
// leave the file incomplete.
func WriteFile(path string, content []byte) error {
	if err := write(path, content, os.O_TRUNC); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

func write(path string, content []byte, flag int) error {
	if err := MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Sync(), file.Close())
}

// Remove deletes a file if it exists.
func Remove(path string) error {
	if err := os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

// MkdirAll is like os.MkdirAll, and also syncs the parent of each folder that it creates.
func MkdirAll(path string, mode fs.FileMode) error {
	parent := filepath.Dir(path)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || parent == path {
		return os.MkdirAll(path, mode)
	}
	if err := MkdirAll(parent, mode); err != nil {
		return err
	}
	if err := os.MkdirAll(path, mode); err != nil {
		return err
	}
	return SyncFolder(parent)
}

// SyncFolder makes the creation, renaming and removal of the files in a folder durable.
func SyncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	defer folder.Close()
	// Some network file systems can't sync a folder.
	if err := folder.Sync(); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}
