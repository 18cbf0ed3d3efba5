// Package gateway is the program metad-gateway. It runs on a hypervisor, serves its VMs at 169.254.169.254, and forwards their
// requests to the nodes of a metad cluster. It identifies a VM by its tap device, not by its IP address.
//
// The package uses these terms, which DESIGN.md explains further:
//   - A wire is the private veth pair that carries the metadata traffic of one tap.
//   - A port is a served NIC: its wire, and the HTTP server at the end of it.
//   - The relay forwards the ports' requests to the nodes.
//   - The guard is a set of nftables rules that keeps the metadata addresses off the bridges.
package gateway

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"metad/integrations/gateway/assignment"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/datapath"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

// A hypervisor writes its files shortly after it has changed a device, and /etc/pve sends no events. So the gateway
// reads them often after a change of a device, and then less and less often.
const (
	minPollInterval = 20 * time.Millisecond
	maxPollInterval = 2 * time.Second
)

// fileTimeout is how long a loop waits for a folder. After that, it continues with the files that it last read.
const fileTimeout = time.Second

// Options holds everything that a gateway needs besides its file.
type Options struct {
	Folders discovery.Folders
	Version string
	Log     *slog.Logger
	// Ready is called when the guard is in place, and the running VMs are served.
	Ready func()
}

// gateway is owned by the goroutine of Run. Other goroutines must use the method `call`.
type gateway struct {
	Options
	config    *config.Config
	relay     *relay.Relay
	guard     *guard
	discovery *discovery.Discovery
	ports     *ports
	stopped   *stoppedVMs
	follower  *assignment.Follower
	applied   relay.Applied
	topology  *topology.Topology
	// When a device last changed.
	changedAt time.Time
	// Whether devices may have changed since `topology` was read.
	isStale                             bool
	calls                               chan func()
	syncErrors, fileErrors, guardErrors throttledLog
}

// Run serves until the context ends. It then removes everything but the guard.
func Run(ctx context.Context, c *config.Config, nodes *relay.Relay, options Options) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wires, err := datapath.NewWires()
	if err != nil {
		return err
	}
	g := &gateway{Options: options, config: c, relay: nodes, ports: newPorts(wires, nodes, options.Log), isStale: true, calls: make(chan func())}
	defer func() { err = errors.Join(err, g.ports.shutdown()) }()
	confineService(options.Folders.Run, options.Log)
	if err := dropSysAdmin(); err != nil {
		return err
	}
	// This must follow dropSysAdmin, which waits for all threads. Discovery can leave a thread stuck in a hung file system.
	g.discovery = discovery.New(c.Networks, options.Folders)
	g.follower = assignment.NewFollower(c, assignmentFiles(options.Folders))
	if g.guard, err = newGuard(ctx, options.Log); err != nil {
		return err
	}
	defer g.guard.Close()
	stopServers, err := g.listen(ctx)
	if err != nil {
		return err
	}
	defer stopServers()
	inventory := &discovery.Inventory{Folders: options.Folders, MemoryFile: stateFile("transient.json")}
	g.stopped = watchStopped(ctx, inventory)
	nodes.SetInventory(func() ([]relay.ListedVM, error) { return forRelay(inventory.All()) })
	go nodes.Run(ctx)
	if err := g.sync(); err != nil {
		return err
	}
	for _, warning := range g.warnings(c.Networks) {
		g.Log.Warn(warning)
	}
	g.Log.Info("the gateway is ready", "name", c.Name, "ports", len(g.ports.open), "withstands_flush", g.guard.State().WithstandsFlush)
	options.Ready()
	g.discovery.FolderTimeout = fileTimeout
	g.loop(ctx)
	return nil
}

func (g *gateway) loop(ctx context.Context) {
	poll := time.NewTimer(minPollInterval)
	for {
		select {
		case <-ctx.Done():
			return
		case call := <-g.calls:
			call()
			continue
		case <-g.guard.rulesChanged:
			g.syncErrors.log(g.Log, g.guard.sync(g.topology.Exempt(g.config.Networks, g.config.ManagedBridges)))
			g.report()
			continue
		case <-g.guard.linksChanged:
			g.isStale, g.changedAt = true, time.Now()
		case offer := <-g.relay.Offers():
			g.follower.Offer(offer)
			g.isStale, g.changedAt = true, time.Now()
		case <-poll.C:
		}
		g.syncErrors.log(g.Log, g.sync())
		poll.Reset(min(max(time.Since(g.changedAt)/10, minPollInterval), maxPollInterval))
	}
}

// sync brings the guard and the ports in line with the current devices and files. It looks at the whole state, so a missed
// event does no harm.
func (g *gateway) sync() error {
	defer g.report()
	if g.isStale {
		t, err := topology.Read()
		if err != nil {
			return err
		}
		g.topology, g.isStale = t, false
		g.ports.closeBroken(t)
	}
	guardErr := g.guard.sync(g.topology.Exempt(g.config.Networks, g.config.ManagedBridges))
	g.followAssignment()
	for index, open := range g.ports.open {
		g.discovery.KeepMark(index, open.Last().Mark)
	}
	nics := g.discovery.Find(g.topology, time.Now())
	g.deferUnguarded(nics)
	saveErr := g.discovery.Save(g.topology)
	serveErr := g.ports.serve(nics)
	// These two errors are only logged. Returning them would make the gateway's start fail.
	g.fileErrors.log(g.Log, errors.Join(g.discovery.HangError(), saveErr, g.follower.Err()))
	g.guardErrors.log(g.Log, g.guard.check(g.ports.open))
	return errors.Join(guardErr, serveErr)
}

// call runs a function in the goroutine that owns the gateway. It returns false if the context ends first.
func (g *gateway) call(ctx context.Context, function func()) bool {
	done := make(chan struct{})
	select {
	case g.calls <- func() { function(); close(done) }:
		<-done
		return true
	case <-ctx.Done():
		return false
	}
}

// throttledLog logs a repeated error at most once a minute.
type throttledLog struct {
	text string
	at   time.Time
}

func (f *throttledLog) log(log *slog.Logger, err error) {
	if err != nil && (err.Error() != f.text || time.Since(f.at) > time.Minute) {
		*f = throttledLog{err.Error(), time.Now()}
		log.Error("can't update the gateway's ports, rules or state files; will try again", "error", err)
	}
}
