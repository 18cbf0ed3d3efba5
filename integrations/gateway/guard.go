package gateway

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/datapath"
	"metad/integrations/gateway/topology"
)

// guard is the bridges' table, with the events after which it must be synced.
type guard struct {
	*datapath.Guard
	log                        *slog.Logger
	linksChanged, rulesChanged <-chan struct{}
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

func (g *guard) sync(foreignPorts []int) error {
	restored, err := g.Sync(foreignPorts)
	if restored {
		g.log.Warn("another program removed the nftables table bridge metad-gateway; it is back in place")
	}
	return err
}

// RunGuard keeps only the guard, until the context ends. It runs from early boot on, and through restarts and outages
// of the gateway: a table resists `nft flush ruleset` only while a process owns it. It follows changes of the file.
func RunGuard(ctx context.Context, path string, options Options) error {
	g, err := newGuard(ctx, options.Log)
	if err != nil {
		return err
	}
	defer g.Close()
	var (
		known   *config.Config
		t       *topology.Topology
		failure lastFailure
	)
	sync := func() (err error) {
		if c, err := config.Load(path); err == nil {
			known = c
		} else {
			failure.log(options.Log, err)
		}
		// Any bridge may have guests if the file is unknown.
		if known == nil {
			return g.sync(nil)
		}
		if t == nil {
			if t, err = topology.Read(); err != nil {
				return errors.Join(err, g.sync(nil))
			}
		}
		return g.sync(t.ForeignPorts(known.Networks))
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
		failure.log(options.Log, sync())
	}
}
