package background

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
)

func TestAStalledLogStopsNobody(t *testing.T) {
	reader, writer := io.Pipe()
	log := NewLog(writer)
	for i := range 2 * maxWaitingLines {
		fmt.Fprintln(log, i)
	}
	log.Flush(time.Millisecond)
	go func() {
		log.Flush(time.Minute)
		writer.Close()
	}()
	text, _ := io.ReadAll(reader)
	if !strings.Contains(string(text), "dropped_lines=") || !strings.Contains(string(text), fmt.Sprintf("\n%d\n", maxWaitingLines-1)) {
		t.Fatalf("got %.200q", text)
	}
}
