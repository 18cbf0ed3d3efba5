// Package agent keeps files up to date with metadata, and tells the cluster what it has applied.
//
// The package uses these terms:
//   - A resource is a file in conf.d. It describes one destination file. A target is a resource with its run-time state.
//   - A source is a watched metadata path. Its state is its value at a version.
//   - A task is due when it should be attempted as soon as possible.
//   - A claim tells a node that the agent has applied a version, or at which step it has failed.
//   - The access says how the nodes know this machine: as a registered host, by an address range, or not at all.
//
// Several agent processes may work on the same files, such as a service and a call with -once.
package agent

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/agent/config"
	"metad/integrations/agent/state"
	"metad/integrations/client"
)

// Agent runs the resources of one configuration. One goroutine does all of its work. Others only wait for a long poll,
// or for a command.
type Agent struct {
	settings config.Settings
	client   *client.Client
	log      *slog.Logger
	// A dry run prints its diffs here.
	out     io.Writer
	hangups <-chan os.Signal
	timing  timing

	dueReloads, started, staged *state.Markers
	stops                       state.Stops
	registration                *state.Registration
	locks                       locks
	writeLog                    state.WriteLog

	folder config.Folder
	// The task of reading conf.d again.
	loading task
	// In the order of their resource files.
	targets []*target
	// One for each distinct command, in the order of their first targets.
	reloads []*reload
	// One for each watched path.
	sources []*source

	// Receives each reload whose command has ended.
	ended chan endedReload
	// The new files that are staged but not installed yet.
	drafts map[*target]*draft
	// Receives each draft whose check has ended in the background.
	checked chan *draft
	// The Writing lock of all targets. It is held while there are drafts, because another agent process would delete their files.
	writing *os.File
	// Whether other reloads and retries are waiting for a running reload; see nextReloadAt.
	isWaitingForReload bool
	// Counts the replaced files and the successful reloads. A failed task is retried when this has grown, because the cause of
	// its failure may be gone.
	progress int
	// The number of retries in a row. The pause before the next retry grows with it.
	retries int
	// Whether the staged copies of earlier agent processes are gone.
	areLeftoversRemoved bool
	// The claims for the last outcome. They stay in effect while the next version is being applied.
	claims        claims
	pendingClaims *pendingClaims

	presence *presence
	pacing   pacing
}

// timing holds the agent's delays. Tests shorten them.
type timing struct {
	// Between the attempts at a task.
	backoff client.Backoff
	// The longest time that a running reload delays the next reload.
	slowReload time.Duration
	// How long a stop waits for a reload that may be restarting the agent.
	restartWait time.Duration
	// How long a running check delays the other files. After that, it continues in the background. A check that follows
	// a slow one with outdated content gets more time; see target.prepare.
	slowCheck time.Duration
	// How often the agent logs that a reload is still running.
	lateReload time.Duration
}

// New reads and checks all resources. It changes no file, and sends no request.
func New(settings config.Settings, nodes *client.Client, log *slog.Logger, out io.Writer) (*Agent, error) {
	a := &Agent{
		settings:     settings,
		client:       nodes,
		log:          log,
		out:          out,
		timing:       timing{client.Backoff{First: time.Second, Max: time.Minute}, 3 * time.Second, time.Second, time.Second, time.Minute},
		dueReloads:   state.DueReloads(settings.StateDir),
		started:      state.StartedReloads(settings.StateDir),
		stops:        state.Stops{Folder: settings.StateDir},
		staged:       state.Staged(settings.StateDir),
		registration: state.NewRegistration(settings.StateDir),
		locks:        locks{Locks: state.NewLocks(settings.StateDir), log: log, isOff: settings.DryRun},
		writeLog:     state.WriteLog{Locks: state.NewLocks(settings.StateDir)},
		ended:        make(chan endedReload),
		drafts:       map[*target]*draft{},
		checked:      make(chan *draft),
		presence:     &presence{settings: settings, member: nodes.Member(), log: log, seenSlots: make(chan string, 1)},
		pacing:       pacing{markers: state.Pacing(settings.StateDir), ended: make(chan func(), 1)},
	}
	// An agent that a command of another agent has started works within the slot of that agent.
	a.pacing.isOn = settings.Group && !settings.DryRun && !command.IsNested()
	a.pacing.isHeld = a.pacing.isOn && a.pacing.markers.Has(slotMarker)
	folder, err := config.LoadFolder(settings)
	if err != nil {
		return nil, err
	}
	for _, name := range settings.Ignored {
		log.Warn("ignoring an unknown setting of the config file", "setting", name)
	}
	a.use(folder)
	if len(a.targets) == 0 {
		log.Warn("conf.d has no resource files", "confdir", settings.ConfDir)
	}
	return a, nil
}

// markAllDue makes the agent read conf.d again, and compare every file.
func (a *Agent) markAllDue() {
	a.loading.isDue = true
	for _, t := range a.targets {
		t.markDue()
	}
}

// load reads conf.d again, and then fetches the metadata of newly watched paths.
func (a *Agent) load(ctx context.Context) {
	folder, err := config.LoadFolder(a.settings)
	if err != nil {
		a.log.Error("cannot load conf.d; keeping the previous resources", "error", err)
		// A broken conf.d is treated as a failure of this version only if some resource writes resource files.
		if !slices.ContainsFunc(a.folder.Resources, a.folder.IsWrittenBy) {
			err = nil
		}
		a.finish(&a.loading, failedAt(client.Render, err))
		return
	}
	// The lock may not cover the new targets.
	a.unlock()
	known := a.sources
	a.use(folder)
	a.read(ctx, slices.DeleteFunc(slices.Clone(a.sources), func(s *source) bool { return slices.Contains(known, s) }))
}

// use switches to the resources of this folder. It keeps the unchanged targets and any running reloads. It also keeps the
// sources, because they remember which versions were seen.
func (a *Agent) use(folder config.Folder) {
	for _, name := range folder.LinkedFolders {
		if !slices.Contains(a.folder.LinkedFolders, name) {
			a.log.Warn("skipping a symbolic link to a folder, as confd does; link its resource files instead", "link", name)
		}
	}
	if folder.Broken != nil {
		a.log.Error("skipping an invalid resource file that another resource generated", "error", folder.Broken)
	}
	a.finish(&a.loading, failedAt(client.Render, folder.Broken))
	targets, sources := a.targets, a.sources
	a.folder, a.targets, a.sources = folder, nil, nil
	for _, resource := range folder.Resources {
		t := a.targetFor(resource, targets)
		t.sources = nil
		for _, path := range watchedPaths(resource) {
			s := cmp.Or(findSource(a.sources, path), findSource(sources, path), &source{agent: a, path: path, watch: a.client.Watch(path)})
			t.sources = append(t.sources, s)
			if !slices.Contains(a.sources, s) {
				a.sources = append(a.sources, s)
			}
		}
		a.targets = append(a.targets, t)
	}
	a.groupReloads()
}

func (a *Agent) targetFor(resource config.Resource, known []*target) *target {
	t := &target{Resource: resource, agent: a}
	t.markDue()
	if i := slices.IndexFunc(known, func(other *target) bool { return other.Name == resource.Name }); i >= 0 {
		if reflect.DeepEqual(known[i].Resource, resource) {
			return known[i]
		}
		t.replacements = known[i].replacements
	}
	// This resource is new or changed, so the pending claims don't cover it.
	a.pendingClaims = nil
	if t.Mistake == "" {
		for _, name := range t.Ignored {
			a.log.Warn("ignoring an unknown setting", "file", t.Name, "setting", name)
		}
	}
	return t
}
