// Package agent keeps files up to date with metadata, and tells the cluster what it has applied.
package agent

import (
	"cmp"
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

// How often the agent reads the other paths after a change, before it waits again.
const maxCatchUps = 3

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
	// One for each watched path.
	sources []*source
}

// New reads and checks all resources. It changes no file, and sends no request.
func New(settings config.Settings, nodes *client.Client, log *slog.Logger, out io.Writer) (*Agent, error) {
	a := &Agent{
		settings: settings,
		client:   nodes,
		log:      log,
		out:      out,
		reloads:  dueReloads{folder: settings.StateDir, known: map[string]bool{}},
		backoff:  client.Backoff{First: time.Second, Max: time.Minute},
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
	known := a.sources
	a.targets, a.sources = nil, nil
	for _, resource := range resources {
		t := &target{Resource: resource, agent: a, isOutdated: true}
		for _, path := range watchedPaths(resource) {
			s := cmp.Or(findSource(a.sources, path), findSource(known, path), &source{agent: a, path: path, watch: a.client.Watch(path)})
			t.sources = append(t.sources, s)
			if !slices.Contains(a.sources, s) {
				a.sources = append(a.sources, s)
			}
		}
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
		a.follow(ctx)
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
	a.report(ctx)
	failed := slices.DeleteFunc(slices.Clone(a.targets), func(t *target) bool { return t.failure == nil && !t.isOutdated })
	if len(failed) > 0 {
		return fmt.Errorf("%d of %d files are not applied; the first is %s", len(failed), len(a.targets), failed[0].Dest)
	}
	return nil
}

func (a *Agent) runAtIntervals(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		a.round(ctx)
		a.report(ctx)
		pause := time.Duration(a.settings.IntervalSeconds) * time.Second
		if slices.ContainsFunc(a.targets, func(t *target) bool { return t.failure != nil || t.hasProblem() }) {
			failures++
			pause = min(pause, a.backoff.After(failures))
		} else {
			failures = 0
		}
		client.Sleep(ctx, pause)
		// Another run may have written newer files meanwhile.
		for _, s := range a.sources {
			s.wasCurrent = false
		}
		// Like confd, read the resource files again before each round.
		if err := a.load(); err != nil {
			a.log.Error("keeping the previous resources", "error", err)
			for _, t := range a.targets {
				t.isOutdated = true
			}
		}
	}
}

// follow applies each change until the context ends.
func (a *Agent) follow(ctx context.Context) {
	if len(a.sources) == 0 {
		<-ctx.Done()
	}
	a.round(ctx)
	retries, retryAt := 0, time.Time{}
	for ctx.Err() == nil {
		if !slices.ContainsFunc(a.targets, (*target).needsRetry) {
			retries, retryAt = 0, time.Time{}
		} else if retryAt.IsZero() {
			retryAt = time.Now().Add(a.backoff.After(retries + 1))
		}
		a.wait(ctx, cmp.Or(retryAt, time.Now().Add(time.Hour)))
		if a.takeNews() {
			retries = 0
			if soon := time.Now().Add(a.backoff.After(1)); soon.Before(retryAt) {
				retryAt = soon
			}
		}
		if !retryAt.IsZero() && !time.Now().Before(retryAt) {
			retries, retryAt = retries+1, time.Time{}
			for _, t := range a.targets {
				t.isOutdated = t.isOutdated || t.needsRetry()
			}
		}
		a.apply(ctx)
	}
}

// wait holds a long poll for each path, until one of them needs attention.
func (a *Agent) wait(ctx context.Context, until time.Time) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	claims, behind := a.claims(), a.behind()
	each(a.sources, func(s *source) {
		defer cancel()
		// For these, any answer may allow a claim.
		s.wait(ctx, claims[s], until, claims[s].Version == 0 || slices.Contains(behind, s))
	})
}

// round reads each path, and then handles the files.
func (a *Agent) round(ctx context.Context) {
	a.read(ctx, a.sources)
	a.apply(ctx)
}

func (a *Agent) read(ctx context.Context, sources []*source) {
	each(sources, func(s *source) {
		if state, err := s.watch.Read(ctx, client.Claim{}); ctx.Err() == nil {
			s.accept(state, err)
		}
	})
	a.takeNews()
}

// apply handles the files in their order. A change at one path may also show at the others, so it then reads those.
func (a *Agent) apply(ctx context.Context) {
	for reads := 0; ctx.Err() == nil; reads++ {
		for _, t := range a.targets {
			if t.isOutdated && ctx.Err() == nil {
				t.sync(ctx)
			}
		}
		behind := slices.DeleteFunc(a.behind(), func(s *source) bool { return s.problem != "" })
		if len(behind) == 0 || reads == maxCatchUps {
			return
		}
		a.read(ctx, behind)
	}
}

// behind returns the paths that were last read before another one changed.
func (a *Agent) behind() []*source {
	return slices.DeleteFunc(slices.Clone(a.sources), func(s *source) bool { return !slices.ContainsFunc(a.sources, s.isBehind) })
}

// takeNews marks the targets whose sources have news, and returns whether there were any.
func (a *Agent) takeNews() (hasNews bool) {
	for _, t := range a.targets {
		for _, s := range t.sources {
			t.isOutdated = t.isOutdated || s.hasChanged || (s.hasRecovered && t.failure.lacksMetadata())
		}
	}
	for _, s := range a.sources {
		hasNews = hasNews || s.hasNews()
		s.hasChanged, s.hasRecovered = false, false
	}
	return hasNews
}

func each(sources []*source, work func(*source)) {
	var group sync.WaitGroup
	for _, s := range sources {
		group.Go(func() { work(s) })
	}
	group.Wait()
}
