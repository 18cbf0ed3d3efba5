package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"metad/integrations/agent/state"
	"metad/integrations/client"
)

// This file delays the changes that need a reload: until the metadata has settled, and until the group gives this machine a
// slot. Such a change waits as a draft that has passed its check. A slot then goes through these steps:
//
//	take → install the drafts → reload → health check → release
//
// After a failure the agent keeps the slot. It takes the slot again before each later installation, because an operator or a
// time-out may have freed it.

const (
	// Changes that never settle are installed after this many times -settle.
	maxSettlePeriods = 10
	// The shortest time between two requests for a slot.
	slotPause = time.Second

	// The names in state.Pacing. The machine has applied its metadata once; an agent process may hold a slot.
	bootedMarker = "booted"
	slotMarker   = "slot"
)

var errNoSlot = keepFileError{errors.New("the group has not given this machine a reload slot within -retry-for")}

// pacing is the state of the reload slot. Its task is the health check after a reload.
type pacing struct {
	task
	isOn    bool
	markers *state.Markers
	// Whether the drafts may be installed now. It lasts until their first reload starts.
	mayInstall bool
	// Whether this process must release a slot. `slot` may be empty or outdated, in which case a node tells the right one.
	isHeld bool
	slot   string
	// Whether the machine was down before it took the slot. A failure then says nothing about the change, and must not keep
	// the peers from removing this machine from their files.
	wasDown bool
	// Whether a request or a health check runs in the background. Its outcome arrives at `ended`.
	isWorking bool
	ended     chan func()
	// Cancels the request for a slot. Nil if there is none.
	stopTaking context.CancelFunc
	// Whether this process has once finished all its work.
	hasSettled bool
	// Whether a draft was last held back because the metadata had not settled.
	awaitsSettling bool
	// The first and the last change of the metadata in the present burst.
	burstBeganAt, changedAt time.Time
}

func (p *pacing) isBusy() bool { return p.isWorking || p.mayInstall }

// noteChange starts or prolongs the wait for changes to settle.
func (a *Agent) noteChange() {
	p, now := &a.pacing, time.Now()
	if !p.hasSettled || !a.isWatching() {
		return
	}
	if !now.Before(a.settlesAt()) {
		p.burstBeganAt = now
	}
	p.changedAt = now
}

func (a *Agent) settlesAt() time.Time {
	quiet, latest := a.pacing.changedAt.Add(a.settings.Settle), a.pacing.burstBeganAt.Add(maxSettlePeriods*a.settings.Settle)
	if latest.Before(quiet) {
		return latest
	}
	return quiet
}

// holdsBack tells whether the target's finished draft must wait.
func (a *Agent) holdsBack(t *target, c *change) bool {
	p, d := &a.pacing, a.drafts[t]
	if t.reload == nil || d.failure != nil || t.skipsReload(c.wanted, c.old) || p.mayInstall {
		return false
	}
	p.awaitsSettling = time.Now().Before(a.settlesAt())
	d.isWaiting = p.awaitsSettling || p.isOn && p.markers.Has(bootedMarker)
	return d.isWaiting
}

func (a *Agent) hasWaitingDraft() bool {
	for _, d := range a.drafts {
		if d.isWaiting {
			return true
		}
	}
	return false
}

// pace takes the next step with the slot. It runs after the files and the reloads have been handled.
func (a *Agent) pace(ctx context.Context) {
	p := &a.pacing
	isApplying := len(a.locks.conflicts) > 0 || slices.ContainsFunc(a.reloads, (*reload).isActive) ||
		slices.ContainsFunc(a.targets, func(t *target) bool { return a.drafts[t] != nil && a.drafts[t].isRunning })
	hasFailed := slices.ContainsFunc(a.reloads, func(r *reload) bool { return r.failure != nil }) ||
		slices.ContainsFunc(a.targets, func(t *target) bool { return t.reload != nil && t.failure != nil && t.failure.step == client.Install })
	isRetry := p.isDue
	p.isDue, p.mayInstall = false, p.mayInstall && isApplying
	switch {
	case p.stopTaking != nil && !a.hasWaitingDraft():
		p.stopTaking()
	case p.isWorking || isApplying || ctx.Err() != nil:
	case p.isHeld && p.wasDown:
		a.release(ctx, p.slot)
	case p.isHeld && !hasFailed && (p.failure == nil || isRetry):
		a.verify(ctx)
	case p.isOn && a.hasWaitingDraft() && !p.awaitsSettling:
		a.take(ctx)
	}
	if ctx.Err() == nil && a.isSettled() && !slices.ContainsFunc(a.targets, (*target).lacksMetadata) {
		if p.hasSettled = true; p.isOn && !p.markers.Has(bootedMarker) {
			a.mark(bootedMarker)
		}
	}
}

func (a *Agent) mark(name string) {
	if err := a.pacing.markers.Add(name); err != nil {
		a.log.Warn("cannot record the state of the reload slot, so a restarted agent may reload without one; pass a writable -state-dir", "error", err)
	}
}

// inBackground runs `work`, and then its result in the agent's main goroutine.
func (a *Agent) inBackground(work func() (finish func())) {
	p := &a.pacing
	p.isWorking = true
	go func() {
		finish := work()
		p.ended <- func() { p.isWorking = false; finish() }
	}()
}

func (a *Agent) take(ctx context.Context) {
	p := &a.pacing
	// The marker comes first, so that no other agent process takes the slot for an abandoned one.
	a.mark(slotMarker)
	ctx, cancel := context.WithCancel(ctx)
	p.stopTaking = cancel
	deadline := time.Now().Add(a.settings.RetryFor)
	a.inBackground(func() func() {
		defer cancel()
		membership, err := a.awaitSlot(ctx, deadline)
		return func() {
			p.stopTaking, p.mayInstall = nil, err == nil
			if err == nil {
				p.wasDown = membership.Slot != "" && (p.wasDown || !p.isHeld && a.presence.isDown.Load())
				p.isHeld, p.slot = membership.Slot != "", membership.Slot
			}
			if !p.isHeld {
				p.failure = nil
				_ = p.markers.Remove(slotMarker)
			}
			for _, d := range a.drafts {
				if d.isWaiting && err == errNoSlot {
					d.isWaiting, d.failure = false, &failure{err: err}
				}
			}
		}
	})
}

// awaitSlot returns nil when the machine may reload. Only an agent with -once gives up at the deadline.
func (a *Agent) awaitSlot(ctx context.Context, deadline time.Time) (client.Membership, error) {
	for isFirst := true; ; isFirst = false {
		began := time.Now()
		membership, err := a.presence.member.TakeSlot(ctx)
		switch {
		case err == nil || errors.Is(err, client.ErrNoGroup):
			return membership, nil
		case ctx.Err() != nil:
			return membership, ctx.Err()
		case a.settings.Once && time.Now().After(deadline):
			return membership, errNoSlot
		case isFirst:
			a.log.Info("waiting for a reload slot", "reason", err)
		}
		client.Sleep(ctx, slotPause-time.Since(began))
	}
}

// verify releases the slot if the health check passes.
func (a *Agent) verify(ctx context.Context) {
	p := &a.pacing
	a.inBackground(func() func() {
		err := a.presence.checkAfterReload(ctx)
		return func() {
			if ctx.Err() != nil || slices.ContainsFunc(a.reloads, (*reload).isActive) {
				return
			}
			if err == nil {
				a.release(ctx, p.slot)
				return
			}
			a.finish(&p.task, &failure{client.Reload, fmt.Errorf("the health check fails after the reload, so this machine keeps its slot: %w", err)})
			a.logFailure(&p.task)
		}
	})
}

// release returns the slot. If that fails, a later report shows that the slot is still held; see releaseAbandoned.
func (a *Agent) release(ctx context.Context, slot string) {
	p := &a.pacing
	p.isHeld, p.wasDown, p.failure = false, false, nil
	a.inBackground(func() func() {
		membership, err := a.presence.member.ReleaseSlot(ctx, slot)
		if err == nil && membership.Slot != "" {
			_, err = a.presence.member.ReleaseSlot(ctx, membership.Slot)
		}
		return func() {
			if err != nil && !errors.Is(err, client.ErrNoGroup) {
				a.log.Warn("cannot release the reload slot", "error", err)
				// Without reports, only the next run of the agent can release the slot.
				if a.settings.Once {
					return
				}
			}
			_ = p.markers.Remove(slotMarker)
		}
	})
}

// releaseAbandoned releases a slot that no agent process uses, as after a request that a hung node has passed on late.
func (a *Agent) releaseAbandoned(ctx context.Context, slot string) {
	p := &a.pacing
	if !p.isBusy() && !p.isHeld && !p.markers.Has(slotMarker) {
		a.inBackground(func() func() {
			// The next report shows whether this has failed.
			_, _ = a.presence.member.ReleaseSlot(ctx, slot)
			return func() {}
		})
	}
}

// noteReloadStart ends the permission to install, so that the health is checked between two changes.
func (a *Agent) noteReloadStart() {
	a.pacing.mayInstall, a.pacing.failure = false, nil
	a.presence.beginGrace(a.settings.HealthGrace)
}

// noteReloadEnd gives the service time to start. A service whose reload has failed gets none.
func (a *Agent) noteReloadEnd(err error) {
	if a.presence.beginGrace(a.settings.HealthDelay); err != nil {
		a.presence.grace.Store(nil)
	}
}
