package relay

import (
	"net/http/httptest"
	"testing"
)

func TestACursorSpecifiesItsVersion(t *testing.T) {
	const text = "42.1800000000.bAAAA-_AAAAAA"
	poll := httptest.NewRequest("GET", "/self?wait=true&patch=true&base="+text, nil)
	if got, want := readRequestedVersions(poll), (requestedVersions{42, "42", true}); got != want {
		t.Errorf("a long poll has %+v; want %+v", got, want)
	}
	stream := httptest.NewRequest("GET", "/self?patch=true", nil)
	stream.Header.Set("Last-Event-ID", text)
	if got := readRequestedVersions(stream); got.newest != 42 {
		t.Errorf("a stream has %+v", got)
	}
	if got := readRequestedVersions(httptest.NewRequest("GET", "/self?base="+text, nil)); got.newest != 0 {
		t.Errorf("a request without patch=true has %+v", got)
	}
	if got := new(eventIDs).newestIn([]byte("event: patch\nid: 42\nid: " + text + "\ndata: {}\n\n")); got != 42 {
		t.Errorf("an event has version %d", got)
	}
}
