package state

import (
	"strings"
	"testing"
)

func TestTheWriteLogNamesDestinationsUntilItIsTruncated(t *testing.T) {
	locks := Locks{[]string{t.TempDir() + "/lock"}}
	writer, watcher := WriteLog{Locks: locks}, WriteLog{Locks: locks}
	writer.Add("/a/b")
	if !watcher.HasNewEntries() {
		t.Fatal("the visit is no news")
	}
	if wasWritten := watcher.Read(); !wasWritten("/a/b") || wasWritten("/a") || wasWritten("/b") {
		t.Fatal("the visit has the wrong destination")
	}
	if watcher.HasNewEntries() || watcher.Read()("/a/b") {
		t.Fatal("the visit counts twice")
	}
	writer.Add(strings.Repeat("x", maxWriteLogBytes))
	writer.Add("/c")
	if !watcher.HasNewEntries() || !watcher.Read()("/a/b") {
		t.Fatal("lost visits are ignored")
	}
}
