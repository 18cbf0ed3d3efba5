package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"metad/integrations/gateway/background"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/datapath"
	"metad/integrations/gateway/topology"
)

// This file keeps the guard up to date: the nftables rules that drop metadata traffic on the bridges, so that no guest can pose
// as the metadata service. Both `metad-gateway run` and `metad-gateway guard` use it.

// A served tap may be unguarded for this long before that is an error. The gateway and the guard's process see a change of a
// device at slightly different moments.
const unguardedGrace = 2 * time.Second

// guard combines the guard's tables with the kernel events after which they must be synced.
type guard struct {
	*datapath.Guard
	log                        *slog.Logger
	linksChanged, rulesChanged <-chan struct{}
	// When a served tap was first seen unguarded, and whether that has lasted for unguardedGrace.
	unguardedSince time.Time
	isUnguarded    bool
}

// State reports the guard as not installed if it leaves a served tap unguarded.
func (g *guard) State() datapath.GuardState {
	state := g.Guard.State()
	state.Installed = state.Installed && !g.isUnguarded
	return state
}

// check returns an error if the kernel's table exempts a served tap for too long. That can happen if the guard's own process
// maintains the table, and either hangs or has read a newer configuration.
func (g *guard) check(open map[int]*port) error {
	var taps []string
	for _, index := range g.Unguarded() {
		if port := open[index]; port != nil && !port.nic.NeedsGroup {
			taps = append(taps, port.nic.Tap)
		}
	}
	if taps == nil {
		g.unguardedSince = time.Time{}
	} else if g.unguardedSince.IsZero() {
		g.unguardedSince = time.Now()
	}
	if g.isUnguarded = taps != nil && time.Since(g.unguardedSince) >= unguardedGrace; !g.isUnguarded {
		return nil
	}
	return fmt.Errorf("the guard's nftables rules do not protect %s from spoofed metadata traffic; restart metad-gateway-guard and metad-gateway", slices.Min(taps))
}

func newGuard(ctx context.Context, log *slog.Logger) (g *guard, err error) {
	g = &guard{log: log}
	if g.linksChanged, err = topology.WatchLinks(ctx); err != nil {
		return nil, err
	}
	if g.rulesChanged, err = topology.WatchRules(ctx); err != nil {
		return nil, err
	}
	g.Guard, err = datapath.NewGuard()
	return g, err
}

func (g *guard) sync(exempt topology.Exempt) error {
	restored, err := g.Sync(exempt)
	if restored {
		g.log.Warn("another program removed one of the gateway's nftables tables; the table has been restored")
	}
	return err
}

// guardFile has the last valid content of the gateway's file.
type guardFile struct {
	config *config.Config
	err    error
}

func (last guardFile) reload(path string) guardFile {
	text, err := background.ReadFile(path)
	if err != nil {
		return guardFile{last.config, err}
	}
	c, err := config.Parse(text)
	if err != nil {
		return guardFile{last.config, fmt.Errorf("%s: %w", path, err)}
	}
	return guardFile{config: c}
}

// RunGuard maintains the guard until the context ends, and serves no guests. It runs from early boot on, also while the
// gateway is stopped, because a table resists `nft flush ruleset` only while a process owns it. It follows changes of the
// gateway's file.
func RunGuard(ctx context.Context, path string, options Options) error {
	g, err := newGuard(ctx, options.Log)
	if err != nil {
		return err
	}
	defer g.Close()
	var (
		file     background.Task[guardFile]
		t        *topology.Topology
		errorLog throttledLog
	)
	sync := func() (err error) {
		file.Run(fileTimeout, func(last guardFile) guardFile { return last.reload(path) })
		if file.IsStuck() {
			file.Last.err = fmt.Errorf("the file system hangs in %s", path)
		}
		errorLog.log(options.Log, file.Last.err)
		// Without a valid file, we don't know which bridges have guests. So guard all ports.
		if file.Last.config == nil {
			return g.sync(topology.Exempt{})
		}
		if t == nil {
			if t, err = topology.Read(); err != nil {
				return errors.Join(err, g.sync(topology.Exempt{}))
			}
		}
		return g.sync(t.Exempt(file.Last.config.Networks, file.Last.config.ManagedBridges))
	}
	if err := sync(); err != nil {
		return err
	}
	options.Log.Info("the guard is ready", "withstands_flush", g.State().WithstandsFlush)
	options.Ready()
	for poll := time.Tick(maxPollInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-g.linksChanged:
			t = nil
		case <-g.rulesChanged:
		case <-poll:
		}
		errorLog.log(options.Log, sync())
	}
}
