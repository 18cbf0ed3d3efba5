package relay

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"time"
)

// This file follows a node's heartbeats, which take the place of probes. The node's side is gateway-heartbeats.ts.

// heartbeatRate limits how fast the gateway reads heartbeat lines, so that a node cannot keep the gateway busy.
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
		// If a stream has delivered a result, probe the node immediately after the stream closes.
		signal(n.wake)
		if result.status == nil {
			return
		}
		n.closeIdle(maxIdleTime)
		// Acknowledge right after a heartbeat, so that the node receives the acknowledgments of many gateways in one batch.
		if time.Since(ackedAt) >= r.limits.ackInterval {
			ackedAt = time.Now()
			signal(n.ackDue)
		}
	}
}

// readHeartbeats opens the heartbeat stream, and sends a result to `beats` for each line. A line is either a full status, or
// only a version if the rest of the status is unchanged.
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
	// Stop when the connection is retired. Heartbeats must test the connection that new requests use, and must not keep a
	// retired connection open.
	for lines := bufio.NewScanner(resp.Body); resp.StatusCode == http.StatusOK && lines.Scan() && !n.hasRetired(resp.conn); {
		for !rate.take(&heartbeatRate) {
			time.Sleep(minProbeGap)
		}
		if version := parseVersion(lines.Text()); last.Name != "" && (version > 0 || lines.Text() == "0") {
			last.Version = version
		} else if last, err = parseStatus(lines.Bytes()); err == nil && last.BarrierMs != nil {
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

// acks is the body of the heartbeat request. Each line tells the node that the gateway is alive, and carries the digest of the
// gateway's report.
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
