package relay

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file reads the versions in requests, responses and events. A version is the number of a state of the cluster.

const versionHeader, staleHeader = "X-Metad-Version", "X-Metad-Stale"

var (
	entityTag = regexp.MustCompile(`"(\d{1,16})(?:\.(?:text|json|yaml))?"`)
	cursor    = regexp.MustCompile(`^(\d+)\.\d+\.[\w-]+$`)
	// The data of an event are one line of JSON, so no value can pose as an id.
	eventID = regexp.MustCompile(`\nid: (\d{1,16})\n`)
)

// parseVersion returns 0 for a text that a node would not accept as a version.
func parseVersion(text string) uint64 {
	if text == "" || len(text) > 16 {
		return 0
	}
	if version, err := strconv.ParseUint(text, 10, 53); err == nil {
		return version
	}
	return 0
}

// cursorVersion returns the version at the start of a cursor, which describes a client's copy in a request for patches. It returns
// any other text unchanged.
func cursorVersion(text string) string {
	return cursor.ReplaceAllString(text, "$1")
}

// requestedVersions holds the versions that a guest's request specifies. The nodes parse them the same way, in
// named-versions.ts.
type requestedVersions struct {
	// The highest version in any parameter or header of the request, or 0.
	newest uint64
	// The version that an error response must return to the guest, or "".
	kept string
	// Whether a long poll would wait from a version, and not from the moment of its arrival.
	hasStart bool
}

func readRequestedVersions(incoming *http.Request) (requested requestedVersions) {
	query, header := incoming.URL.Query(), incoming.Header
	previous, event := query.Get("prev_version"), header.Get("Last-Event-Id")
	if !query.Has("prev_version") {
		previous = query.Get("pre_version")
	}
	if header["Last-Event-Id"] == nil {
		event = query.Get("last_event_id")
	}
	var base string
	if strings.EqualFold(query.Get("patch"), "true") && header["Last-Event-Id"] == nil {
		base = query.Get("base")
	}
	event, base = cursorVersion(event), cursorVersion(base)
	var tagged uint64
	for _, tag := range entityTag.FindAllStringSubmatch(strings.Join(header["If-None-Match"], ","), -1) {
		tagged = max(tagged, parseVersion(tag[1]))
	}
	requested.newest = max(parseVersion(previous), parseVersion(event), parseVersion(base), tagged,
		parseVersion(query.Get("min_version")), parseVersion(header.Get(versionHeader)))
	requested.hasStart = previous == "0" || parseVersion(previous) > 0 || parseVersion(base) > 0 || tagged > 0
	if previous == "0" {
		requested.kept = previous
	} else if requested.newest > 0 {
		requested.kept = strconv.FormatUint(cmp.Or(parseVersion(previous), parseVersion(event), parseVersion(base), tagged, requested.newest), 10)
	}
	return requested
}

// keepIn sets the guest's own version in the header of an error response. With any other version, the guest's next long poll
// would skip changes or accept old data.
func (n requestedVersions) keepIn(header http.Header) {
	if n.kept != "" {
		header.Set(versionHeader, n.kept)
	}
}

func (r *response) version() uint64 {
	return parseVersion(r.Header.Get(versionHeader))
}

// showsState tells whether the response reflects the cluster's state at the response's version. Tokens and most errors do not.
func (r *response) showsState(req *request) bool {
	switch r.StatusCode {
	case http.StatusOK, http.StatusNotModified, http.StatusNotFound, http.StatusRequestEntityTooLarge:
		return r.Header[versionHeader] != nil && !req.isHealthCheck && (req.method == http.MethodGet || req.method == http.MethodHead)
	}
	return r.isUnregistered() && r.Header[versionHeader] != nil && req.requested.kept == ""
}

func (r *response) isMarkedStale() bool {
	return r.Header.Get(staleHeader) == "true"
}

// markStale marks a response as stale although its node considers itself current.
func (r *response) markStale() error {
	if r.isMarkedStale() {
		return nil
	}
	r.Header.Set(staleHeader, "true")
	if r.Header["X-Metad-Envelope"] == nil {
		return nil
	}
	// Like the nodes, give a stale envelope its own ETag, so that a later 304 cannot confirm it.
	if tag, isStrong := strings.CutPrefix(r.Header.Get("Etag"), `"`); isStrong {
		r.Header.Set("Etag", `"0`+tag)
	}
	start := r.body
	if !r.isBuffered {
		start = make([]byte, 64)
		r.idleTimer.Reset(r.limits.responseTimeout)
		if _, err := io.ReadFull(r.Body, start); err != nil {
			return err
		}
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(start), r.Body), r.Body}
	}
	// An envelope begins with its version and the `stale` field. The trailing space keeps the content length unchanged.
	copy(start, bytes.Replace(start, []byte(`"stale":false`), []byte(`"stale":true `), 1))
	return nil
}

// eventIDs finds the versions in the pieces of an event stream.
type eventIDs struct {
	// The end of the last piece, because a line may span two.
	tail []byte
}

// newestIn returns the highest id whose line ends in this piece or shortly before it, or 0.
func (e *eventIDs) newestIn(piece []byte) (newest uint64) {
	text := slices.Concat(e.tail, piece)
	for _, id := range eventID.FindAllSubmatch(text, -1) {
		newest = max(newest, parseVersion(string(id[1])))
	}
	e.tail = append(e.tail[:0], text[max(0, len(text)-len("\nid: 1234567890123456")):]...)
	return newest
}
