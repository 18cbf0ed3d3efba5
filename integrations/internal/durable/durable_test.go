package durable

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWritesCreatePrivateFilesAndFolders(t *testing.T) {
	for name, write := range map[string]func(string, []byte) error{"ReplaceFile": ReplaceFile, "WriteFile": WriteFile} {
		path := filepath.Join(t.TempDir(), "a", "b", "file")
		for _, content := range []string{"the first content", "shorter"} {
			err := write(path, []byte(content))
			if found, _ := os.ReadFile(path); err != nil || string(found) != content {
				t.Fatalf("%s wrote %q, want %q: %v", name, found, content, err)
			}
		}
		for _, created := range []string{path, filepath.Dir(path)} {
			if stat, _ := os.Stat(created); stat.Mode().Perm()&0o077 != 0 {
				t.Errorf("%s created %s with mode %v", name, created, stat.Mode())
			}
		}
		for range 2 {
			if err := Remove(path); err != nil {
				t.Error(err)
			}
		}
		if left, _ := os.ReadDir(filepath.Dir(path)); len(left) > 0 {
			t.Errorf("%s and Remove left %v", name, left)
		}
	}
}

func TestFailedReplacementLeavesNoCopy(t *testing.T) {
	folder := t.TempDir()
	if ReplaceFile(folder, []byte("secret")) == nil {
		t.Error("a folder was replaced")
	}
	if _, err := os.Stat(folder + ".new"); err == nil {
		t.Error("the temporary file is left")
	}
}
