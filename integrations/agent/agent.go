// Package agent keeps files up to date with metadata, and tells the cluster what it has applied.
package agent

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"metad/integrations/agent/config"
	"metad/integrations/client"
)

// Agent runs the resources of one configuration.
type Agent struct {
	settings config.Settings
	client   *client.Client
	log      *slog.Logger
	// Gets the differences of a dry run.
	out     io.Writer
	reloads dueReloads
	// Between the attempts at a file.
	backoff client.Backoff
	// In the order of their resource files.
	targets []*target
	sources map[string]*source
}

// New reads and checks all resources. It changes no file, and sends no request.
func New(settings config.Settings, nodes *client.Client, log *slog.Logger, out io.Writer) (*Agent, error) {
	a := &Agent{
		settings: settings,
		client:   nodes,
		log:      log,
		out:      out,
		reloads:  dueReloads{folder: settings.StateDir},
		backoff:  client.Backoff{First: time.Second, Max: time.Minute},
		sources:  map[string]*source{},
	}
	if err := a.load(); err != nil {
		return nil, err
	}
	for _, name := range settings.Ignored {
		log.Warn("ignoring an unknown setting of the config file", "setting", name)
	}
	for _, t := range a.targets {
		for _, name := range t.Ignored {
			log.Warn("ignoring an unknown setting", "file", t.Name, "setting", name)
		}
	}
	if len(a.targets) == 0 {
		log.Warn("conf.d has no resource files", "confdir", settings.ConfDir)
	}
	return a, nil
}

// load keeps the sources, because they know which versions were seen.
func (a *Agent) load() error {
	resources, err := config.LoadResources(a.settings)
	if err != nil {
		return err
	}
	a.targets = nil
	for _, s := range a.sources {
		s.targets = nil
	}
	for _, resource := range resources {
		path := watchedPath(resource)
		if a.sources[path] == nil {
			a.sources[path] = &source{agent: a, path: path, watch: a.client.Watch(path)}
		}
		t := &target{Resource: resource, agent: a, source: a.sources[path], isOutdated: true}
		t.source.targets = append(t.source.targets, t)
		a.targets = append(a.targets, t)
	}
	return nil
}

// Run returns when the context ends. Only with Settings.Once does it end by itself, or return an error.
func (a *Agent) Run(ctx context.Context) error {
	switch {
	case a.settings.Once:
		return a.runOnce(ctx)
	case a.settings.Watch:
		a.eachSource(func(s *source) { s.follow(ctx) })
		<-ctx.Done()
	default:
		a.runAtIntervals(ctx)
	}
	return nil
}

func (a *Agent) runOnce(ctx context.Context) error {
	deadline := time.Now().Add(a.settings.RetryFor)
	for ctx.Err() == nil {
		a.round(ctx)
		isWaiting := slices.ContainsFunc(a.targets, func(t *target) bool { return t.failure.lacksMetadata() })
		if !isWaiting || !time.Now().Before(deadline) {
			break
		}
		client.Sleep(ctx, min(a.backoff.After(1), time.Until(deadline)))
	}
	a.eachSource(func(s *source) { s.report(ctx) })
	failed := slices.DeleteFunc(slices.Clone(a.targets), func(t *target) bool { return t.failure == nil && !t.isOutdated })
	if len(failed) > 0 {
		return fmt.Errorf("%d of %d files are not applied; the first is %s", len(failed), len(a.targets), failed[0].Dest)
	}
	return nil
}

func (a *Agent) runAtIntervals(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		a.round(ctx)
		a.eachSource(func(s *source) { s.report(ctx) })
		pause := time.Duration(a.settings.IntervalSeconds) * time.Second
		if slices.ContainsFunc(a.targets, func(t *target) bool { return t.failure != nil || t.source.problem != "" }) {
			failures++
			pause = min(pause, a.backoff.After(failures))
		} else {
			failures = 0
		}
		client.Sleep(ctx, pause)
		// Like confd, read the resource files again before each round.
		if err := a.load(); err != nil {
			a.log.Error("keeping the previous resources", "error", err)
			for _, t := range a.targets {
				t.isOutdated = true
			}
		}
	}
}

// round reads each path once, and then handles the files in their order.
func (a *Agent) round(ctx context.Context) {
	a.eachSource(func(s *source) {
		if state, err := s.watch.Read(ctx, client.Claim{}); ctx.Err() == nil {
			s.accept(state, err)
		}
	})
	for _, t := range a.targets {
		if t.isOutdated && ctx.Err() == nil {
			t.sync(ctx)
		}
	}
}

func (a *Agent) eachSource(work func(*source)) {
	var group sync.WaitGroup
	for _, s := range a.sources {
		if len(s.targets) > 0 {
			group.Go(func() { work(s) })
		}
	}
	group.Wait()
}
