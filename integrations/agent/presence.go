package agent

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/agent/config"
	"metad/integrations/client"
)

const (
	healthTimeout = 5 * time.Second
	// The pause between two checks after a reload.
	recheckPause = 200 * time.Millisecond
	// How often a machine without a group asks whether it has got one.
	noGroupInterval = 10 * time.Second
	// The pause after a report that no node has accepted.
	reportPause = 500 * time.Millisecond
	// How long a stopping agent tries to report that it is down.
	farewellTimeout = 3 * time.Second
)

// presence runs the health check, and reports its result to the machine's group. It has its own goroutines, so that neither
// a slow check_cmd nor a lack of metadata delays a report.
type presence struct {
	settings config.Settings
	member   *client.Member
	log      *slog.Logger
	// Whether the last check that counts has failed.
	isDown atomic.Bool
	// Nil if a check has passed since the last reload.
	grace atomic.Pointer[grace]
	// Receives the slot that a response says the member holds.
	seenSlots chan string
}

// grace is the time in which a failed check is blamed on a reload. Otherwise each restart of a service would change the files
// of all peers, whose reloads would do the same.
type grace struct {
	// A check that passes before `from` may still have tested the old configuration.
	from, until time.Time
}

func (g *grace) isActive() bool {
	return g != nil && time.Now().Before(g.until)
}

// beginGrace lets checks fail for -health-grace. One that passes after `delay` ends that time.
func (p *presence) beginGrace(delay time.Duration) {
	now := time.Now()
	p.grace.Store(&grace{now.Add(delay), now.Add(p.settings.HealthGrace)})
}

// checkAfterReload runs the check until it passes, or the grace is over.
func (p *presence) checkAfterReload(ctx context.Context) error {
	g := p.grace.Load()
	if g != nil && p.settings.HealthCmd != "" {
		client.Sleep(ctx, min(time.Until(g.from), p.settings.HealthDelay))
	}
	err := p.check(ctx)
	for err != nil && g.isActive() && ctx.Err() == nil {
		client.Sleep(ctx, recheckPause)
		err = p.check(ctx)
	}
	p.grace.CompareAndSwap(g, nil)
	return err
}

func (p *presence) check(ctx context.Context) error {
	if p.settings.HealthCmd == "" {
		return nil
	}
	return command.Command{Line: p.settings.HealthCmd, Limit: healthTimeout}.Run(ctx)
}

// start reports until the context ends. The result waits for the last report.
func (p *presence) start(ctx context.Context) (wait func()) {
	var reporting sync.WaitGroup
	changed := make(chan struct{}, 1)
	go p.checkRegularly(ctx, changed)
	reporting.Go(func() { p.reportRegularly(ctx, changed) })
	return reporting.Wait
}

// checkRegularly signals the first result, and each change.
func (p *presence) checkRegularly(ctx context.Context, changed chan<- struct{}) {
	for isFirst := true; ctx.Err() == nil; {
		began, g := time.Now(), p.grace.Load()
		wasInGrace := g.isActive()
		err := p.check(ctx)
		if err == nil && g != nil && began.After(g.from) {
			p.grace.CompareAndSwap(g, nil)
		}
		counts := ctx.Err() == nil && (err == nil || isFirst || !wasInGrace && !p.grace.Load().isActive())
		if counts && (p.isDown.Swap(err != nil) != (err != nil) || isFirst) {
			if err != nil {
				p.log.Warn("the health check has failed; reporting that this machine is down", "error", err)
			} else if !isFirst {
				p.log.Info("the health check has passed; reporting that this machine is up")
			}
			select {
			case changed <- struct{}{}:
			default:
			}
		}
		if isFirst = false; p.settings.HealthCmd == "" {
			return
		}
		client.Sleep(ctx, p.settings.HealthInterval-time.Since(began))
	}
}

func (p *presence) reportRegularly(ctx context.Context, changed <-chan struct{}) {
	// A report that is in progress at the stop may finish, because it could otherwise arrive after the last one.
	requests, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	context.AfterFunc(ctx, func() { time.AfterFunc(farewellTimeout, cancel) })
	var due <-chan time.Time
	for state := ""; ctx.Err() == nil; {
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
			continue
		}
		began := time.Now()
		membership, err := p.member.Report(requests, !p.isDown.Load())
		state = p.logChange(state, membership.Group, err)
		switch {
		case err == nil:
			due = time.After(membership.Interval() - time.Since(began))
		case errors.Is(err, client.ErrNoGroup):
			due = time.After(noGroupInterval)
		default:
			due = time.After(reportPause)
		}
		if membership.Slot != "" {
			select {
			case p.seenSlots <- membership.Slot:
			default:
			}
		}
	}
	for {
		_, err := p.member.Report(requests, false)
		if err == nil || errors.Is(err, client.ErrNoGroup) {
			return
		}
		if client.Sleep(requests, reportPause); requests.Err() != nil {
			p.log.Warn("cannot report that this machine is down; it stays present until its time to live is over", "error", err)
			return
		}
	}
}

// logChange logs the outcome of a report, unless it is like the last one. It returns the new value of `last`.
func (p *presence) logChange(last, group string, err error) string {
	switch {
	case err == nil && last != "group "+group:
		p.log.Info("reporting to the group", "group", group)
		return "group " + group
	case errors.Is(err, client.ErrNoGroup) && last != "none":
		p.log.Warn("this machine is not a member of a group, so its reloads are not paced")
		return "none"
	case err != nil && !errors.Is(err, client.ErrNoGroup) && last != "failed":
		p.log.Warn("cannot report to the group; trying again", "error", err)
		return "failed"
	}
	return last
}
