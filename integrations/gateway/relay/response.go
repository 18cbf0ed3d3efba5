package relay

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"
)

// A body up to this size is read before the guest gets any of it, so another node can step in if it breaks off.
const maxBufferedBytes = 32 << 10

// response is a node's response. Its holder must close it.
type response struct {
	*http.Response
	// The whole body if conn is nil.
	body []byte
	node *node
	// Nil once the body has been read.
	conn   *nodeConn
	limits *limits
	// Detaches conn from the request's context. False if that has closed it already.
	keepConn func() bool
	onClose  func()
}

func (r *response) readIfSmall() error {
	if r.StatusCode < http.StatusOK || r.StatusCode > 599 {
		return fmt.Errorf("answered with the status %d", r.StatusCode)
	}
	if r.Body != http.NoBody {
		if r.ContentLength < 0 || r.ContentLength > maxBufferedBytes {
			return nil
		}
		r.body = make([]byte, r.ContentLength)
		if _, err := io.ReadFull(r.Body, r.body); err != nil {
			return err
		}
	}
	r.releaseConn()
	return nil
}

// releaseConn offers the connection to the next request. The body must have been read to its end.
func (r *response) releaseConn() {
	if r.keepConn() && !r.Close && r.conn.reader.Buffered() == 0 {
		r.node.putIdle(r.conn)
	} else {
		r.conn.abort()
	}
	r.conn = nil
}

func (r *response) close() {
	if r.conn != nil {
		r.keepConn()
		r.conn.abort()
		r.conn = nil
	}
	if r.onClose != nil {
		r.onClose()
	}
}

func (r *response) isStream() bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "text/event-stream")
}

func (r *response) confirms(nic NIC) bool {
	confirmed := r.Header[nicHeader]
	return len(confirmed) == 1 && confirmed[0] == nic.header()
}

func (r *response) host() string {
	name, _ := url.PathUnescape(r.Header.Get(hostHeader))
	return printable(name)
}

// denial is a node's refusal of the gateway's key, or of a network.
type denial struct{ error }

// rejection describes a response that the gateway can't use.
func (r *response) rejection() error {
	if r.StatusCode == http.StatusUnauthorized || r.StatusCode == http.StatusForbidden {
		return denial{errors.New(printable(string(r.start())))}
	}
	if r.StatusCode == http.StatusServiceUnavailable {
		// It has no room for the connection, and has not looked at the request.
		return notTaken{fmt.Errorf("is full: %s", printable(string(r.start())))}
	}
	if r.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("answered %d: %s", r.StatusCode, printable(string(r.start())))
	}
	return fmt.Errorf("answered %d, but did not confirm the NIC", r.StatusCode)
}

// start returns a small body, or the beginning of a large one.
func (r *response) start() []byte {
	if r.conn == nil {
		return r.body
	}
	r.conn.SetDeadline(time.Now().Add(r.limits.probeTimeout))
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBufferedBytes))
	if err == nil && len(body) < maxBufferedBytes {
		r.body = body
		r.releaseConn()
	}
	return body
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

func (r *response) copyTo(w http.ResponseWriter) error {
	header := w.Header()
	// Otherwise http.Server would guess a type.
	header["Content-Type"] = nil
	for name, values := range r.Header {
		if name == "Content-Length" || !concernsOneHop(name) && !strings.HasPrefix(name, gatewayPrefix) {
			header[name] = values
		}
	}
	w.WriteHeader(r.StatusCode)
	if r.conn == nil {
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
	for {
		if err := guest.Flush(); err != nil {
			return err
		}
		r.conn.SetDeadline(time.Now().Add(timeout))
		count, err := r.Body.Read(piece)
		if _, err := w.Write(piece[:count]); err != nil {
			return err
		}
		if err == io.EOF {
			r.releaseConn()
			return nil
		}
		if err != nil {
			return err
		}
	}
}
