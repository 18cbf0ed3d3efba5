// Package releases gives tests the files that released programs have stored; see testdata/releases/README.md.
package releases

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// Each runs a subtest for each release that has a recording at `path`, such as gateway/run/pins.json. The subtest gets the path
// of a copy, which it may change. Call it from the folder of the test's package.
func Each(t *testing.T, path string, test func(t *testing.T, copied string)) {
	t.Helper()
	module, _ := os.Getwd()
	for filepath.Base(module) != "integrations" && module != "/" {
		module = filepath.Dir(module)
	}
	found, _ := filepath.Glob(filepath.Join(module, "testdata/releases/*", path))
	if len(found) == 0 {
		t.Fatalf("no release has a recording of %s", path)
	}
	for _, recorded := range found {
		release := strings.TrimSuffix(recorded, "/"+path)
		t.Run(filepath.Base(release), func(t *testing.T) {
			folder := t.TempDir()
			if err := os.CopyFS(folder, os.DirFS(release)); err != nil {
				t.Fatal(err)
			}
			test(t, filepath.Join(folder, path))
		})
	}
}

// Read returns the content of a file, or fails the test.
func Read(t *testing.T, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// ExpectIntact fails the test unless `loaded` encodes to the same JSON as `stored`, which shows that no field was lost.
func ExpectIntact(t *testing.T, stored []byte, loaded any) {
	t.Helper()
	encoded, _ := json.Marshal(loaded)
	var want, got any
	if json.Unmarshal(stored, &want) != nil || json.Unmarshal(encoded, &got) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("loaded %s from %s", encoded, bytes.TrimSpace(stored))
	}
}
