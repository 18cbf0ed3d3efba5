package relay

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"
)

// This file checks a node's response, and copies it to the guest.

// A body up to this size is buffered before it is sent to the guest, so that the request can fail over if the body is cut off.
const maxBufferedBytes = 32 << 10

// response is a node's response. Its holder must close it.
type response struct {
	*http.Response
	// The whole body if isBuffered.
	body       []byte
	isBuffered bool
	node       *node
	conn       *nodeConn
	limits     *limits
	// The node's state when it was chosen, and the grade of the response. Both are set only for a guest's request.
	source *nodeState
	grade  grade
	// Cancels the exchange if the node is silent for too long. It runs only while the gateway waits for the node.
	idleTimer *time.Timer
	onClose   func()
}

// readIfSmall buffers the body, unless it is large or of unknown length.
func (r *response) readIfSmall() error {
	if r.StatusCode < http.StatusOK || r.StatusCode > 599 {
		r.closeBody()
		return fmt.Errorf("responded with the invalid status %d", r.StatusCode)
	}
	hasBody := r.Request.Method != http.MethodHead && r.StatusCode != http.StatusNotModified
	if hasBody && (r.ContentLength < 0 || r.ContentLength > maxBufferedBytes) {
		return nil
	}
	defer r.closeBody()
	// Read to the end of the stream. Closing the body earlier would send an HTTP/2 reset.
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBufferedBytes+1))
	r.body, r.isBuffered = body, err == nil
	return err
}

func (r *response) close() {
	r.idleTimer.Stop()
	r.onClose()
	if r.Response != nil {
		r.closeBody()
	}
}

// closeBody makes sure that the body is closed only once. Each further Close would add the unread bytes to the connection's
// flow control window again.
func (r *response) closeBody() {
	r.Body.Close()
	r.Body = http.NoBody
}

// isDraining tells whether the node is about to stop.
func (r *response) isDraining() bool {
	return r.Header[drainingHeader] != nil
}

func (r *response) isStream() bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "text/event-stream")
}

// isUnregistered tells whether the guest must wait until it is registered. That 503 is a valid response, which every current
// node would return.
func (r *response) isUnregistered() bool {
	return r.Header.Get("X-Metad-Unregistered") == "true"
}

// isDeclined tells whether this node cannot serve the request now, although another node might.
func (r *response) isDeclined() bool {
	return r.StatusCode == http.StatusServiceUnavailable && !r.isUnregistered()
}

// confirms tells whether the node has echoed the NIC, which shows that the response is for the right guest.
func (r *response) confirms(nic NIC) bool {
	confirmed := r.Header[nicHeader]
	return len(confirmed) == 1 && confirmed[0] == nic.header()
}

// host returns the name under which the guest is registered in the cluster, or "".
func (r *response) host() string {
	name, _ := url.PathUnescape(r.Header.Get(hostHeader))
	return printable(name)
}

// deniedError is a node's refusal of the gateway's key, or of a network.
type deniedError struct{ error }

// IsDenied tells whether a node has refused the gateway's key, a network or a segment.
func IsDenied(err error) bool {
	return errors.As(err, new(deniedError))
}

// rejection describes a response that the gateway can't use.
func (r *response) rejection() error {
	if r.StatusCode == http.StatusUnauthorized || r.StatusCode == http.StatusForbidden {
		return deniedError{errors.New(r.message())}
	}
	if r.StatusCode == http.StatusServiceUnavailable {
		// The node has not processed the request, because it has no capacity, or its restore is not confirmed.
		return unprocessedError{fmt.Errorf("is unavailable: %s", r.message())}
	}
	if r.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("responded with status %d: %s", r.StatusCode, r.message())
	}
	return fmt.Errorf("responded with status %d, but did not confirm that the response is for this guest's NIC", r.StatusCode)
}

// bodyPrefix returns a small body, or the beginning of a large one.
func (r *response) bodyPrefix() ([]byte, error) {
	if r.isBuffered {
		return r.body, nil
	}
	r.idleTimer.Reset(r.limits.probeTimeout)
	return io.ReadAll(io.LimitReader(r.Body, maxBufferedBytes))
}

// message returns the text of an error response, or the part of it that could be read.
func (r *response) message() string {
	body, _ := r.bodyPrefix()
	return printable(string(body))
}

// printable makes a node's text fit for one line of a terminal.
func printable(text string) string {
	return strings.TrimSpace(strings.Map(func(c rune) rune {
		if unicode.IsPrint(c) {
			return c
		}
		return ' '
	}, text[:min(len(text), 300)]))
}

// copyTo sends the response to the guest. It closes a stream between two events if `shouldMove` returns true. The guest then
// reconnects, reaches a better node, and misses no event. Each event raises the NIC's high-water mark.
func (r *response) copyTo(w http.ResponseWriter, nic *nicMarks, shouldMove func() bool) error {
	header := w.Header()
	// Otherwise http.Server would guess a type.
	header["Content-Type"] = nil
	for name, values := range r.Header {
		if name == "Content-Length" || !isHopByHop(name) && !strings.HasPrefix(name, gatewayPrefix) {
			header[name] = values
		}
	}
	w.WriteHeader(r.StatusCode)
	if r.isBuffered {
		if len(r.body) == 0 {
			return nil
		}
		_, err := w.Write(r.body)
		return err
	}
	size, timeout := maxBufferedBytes, r.limits.responseTimeout
	if r.isStream() {
		size, timeout = 4096, r.limits.holdTimeout
	}
	piece, guest := make([]byte, size), http.NewResponseController(w)
	var ids eventIDs
	for {
		if err := guest.Flush(); err != nil {
			return err
		}
		r.idleTimer.Reset(timeout)
		count, err := r.Body.Read(piece)
		r.idleTimer.Stop()
		if r.isStream() {
			if version := ids.newestIn(piece[:count]); version > 0 {
				nic.raiseTo(r, version)
			}
		}
		if _, err := w.Write(piece[:count]); err != nil {
			return err
		}
		if err == io.EOF || r.isStream() && bytes.HasSuffix(piece[:count], []byte("\n\n")) && shouldMove() {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
