package state

import (
	"strings"
	"testing"
)

func TestVisitsNameTheirDestinationsUntilTheListStartsAnew(t *testing.T) {
	locks := Locks{[]string{t.TempDir() + "/lock"}}
	visitor, watcher := Visits{Locks: locks}, Visits{Locks: locks}
	visitor.Add("/a/b")
	if !watcher.HasNews() {
		t.Fatal("the visit is no news")
	}
	if isVisited := watcher.Read(); !isVisited("/a/b") || isVisited("/a") || isVisited("/b") {
		t.Fatal("the visit has the wrong destination")
	}
	if watcher.HasNews() || watcher.Read()("/a/b") {
		t.Fatal("the visit counts twice")
	}
	visitor.Add(strings.Repeat("x", maxVisitBytes))
	visitor.Add("/c")
	if !watcher.HasNews() || !watcher.Read()("/a/b") {
		t.Fatal("lost visits are ignored")
	}
}
