package relay

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"time"
)

// This file follows a node's heartbeats, which take the place of probes. The node's side is gateway-heartbeats.ts.

// The most lines that the gateway reads, so that a node can't keep it busy.
var heartbeatRate = limits{ratePerSecond: 10, burst: 30}

// followHeartbeats sets the node's health from its heartbeats, until they stop. The next probe then finds out why.
func (r *Relay) followHeartbeats(ctx context.Context, n *node) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	beats := make(chan probeResult)
	go func() {
		defer close(beats)
		r.readHeartbeats(ctx, n, beats)
	}()
	// The kernel notices a lost connection only when it has something to send.
	overdue := r.limits.ackInterval / 3
	knock := time.AfterFunc(overdue, func() { signal(n.ackDue) })
	defer knock.Stop()
	for ackedAt := time.Now(); ; knock.Reset(overdue) {
		result, isOpen := r.awaitHealth(n, beats, r.limits.probeInterval)
		if !isOpen || ctx.Err() != nil {
			return
		}
		r.setState(n, result)
		// A stream that has worked is followed by a probe without a pause.
		signal(n.wake)
		if result.status == nil {
			return
		}
		n.closeIdle(maxIdleTime)
		// Right after a heartbeat, the node gets the acknowledgements of many gateways together.
		if time.Since(ackedAt) >= r.limits.ackInterval {
			ackedAt = time.Now()
			signal(n.ackDue)
		}
	}
}

// readHeartbeats opens the stream, and passes on the meaning of each line: a whole status, or the version of an unchanged one.
func (r *Relay) readHeartbeats(ctx context.Context, n *node, beats chan<- probeResult) {
	ackCtx, stopAcks := context.WithCancel(ctx)
	defer stopAcks()
	query := newRequest(http.MethodPost, "/")
	query.header.Set(queryHeader, "heartbeats")
	query.isRetryable, query.endlessBody = false, acks{r, n.ackDue, ackCtx.Done(), stopAcks}
	resp, err := n.exchange(ctx, query, &r.limits, nil)
	if err != nil {
		return
	}
	defer resp.close()
	var last Status
	var rate bucket
	// The heartbeats must test the connection that new requests take, and must not keep a retired one open.
	for lines := bufio.NewScanner(resp.Body); resp.StatusCode == http.StatusOK && lines.Scan() && !n.hasRetired(resp.conn); {
		for !rate.take(&heartbeatRate) {
			time.Sleep(minProbeGap)
		}
		if version := parseVersion(lines.Text()); last.Name != "" && (version > 0 || lines.Text() == "0") {
			last.Version = version
		} else if last, err = parseStatus(lines.Bytes()); err == nil {
			r.sendWanted(ctx, n, last)
		} else {
			return
		}
		select {
		case beats <- resultOf(last):
		case <-ctx.Done():
			return
		}
	}
}

// acks is the body of the request for heartbeats. Each line says that the gateway lives, and has the digest of its report.
type acks struct {
	relay     *Relay
	due, done <-chan struct{}
	stop      func()
}

func (a acks) Read(buffer []byte) (int, error) {
	select {
	case <-a.done:
		return 0, io.EOF
	case <-a.due:
	}
	line := "\n"
	if report := a.relay.report.Load(); report != nil {
		line = report.digest + line
	}
	return copy(buffer, line), nil
}

func (a acks) Close() error {
	a.stop()
	return nil
}
