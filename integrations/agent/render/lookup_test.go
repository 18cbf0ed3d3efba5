package render

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
)

// answerWith returns a name server that gives each query this response code, and no record.
func answerWith(code byte) func(context.Context, string, string) (net.Conn, error) {
	return func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			var length uint16
			_ = binary.Read(far, binary.BigEndian, &length)
			message := make([]byte, length)
			if _, err := io.ReadFull(far, message); err == nil && length > 3 {
				message[2], message[3] = 0x81, 0x80|code
				_, _ = far.Write(append(binary.BigEndian.AppendUint16(nil, length), message...))
			}
		}()
		return near, nil
	}
}

func TestOnlyAMissingNameGivesNoRecords(t *testing.T) {
	t.Cleanup(func() { dialResolver = nil })
	for name, c := range map[string]struct {
		dial      func(context.Context, string, string) (net.Conn, error)
		isMissing bool
	}{
		"no record": {answerWith(0), true},
		"NXDOMAIN":  {answerWith(3), true},
		"SERVFAIL":  {answerWith(2), false},
		"REFUSED":   {answerWith(5), false},
		"no server": {func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("unreachable") }, false},
	} {
		dialResolver = c.dial
		for _, text := range []string{`{{lookupIP "db.test"}}`, `{{lookupIPV6 "db.test"}}`, `{{lookupSRV "db" "tcp" "site.test"}}`} {
			if got, err := Render("t", text, nil, FileChecks{}); c.isMissing != (err == nil) || (c.isMissing && string(got) != "[]") {
				t.Errorf("%s with %s gives %q, %v", text, name, got, err)
			}
		}
	}
}
