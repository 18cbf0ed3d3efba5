package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway"
	"metad/integrations/gateway/background"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
)

// This file implements the subcommands. The help text in main.go describes them.

const maxVMNameBytes = 128

var errNeedsRoot = errors.New("this command needs root")

// options returns the options for `run` and `guard`. They log in the background, so the caller must call flush before it exits.
func (in *invocation) options() (_ gateway.Options, flush func()) {
	lines := background.NewLog(in.stderr)
	// This handler quotes control characters, so the name of a VM can't forge a line.
	log := slog.New(slog.NewTextHandler(lines, nil))
	return gateway.Options{Folders: in.folders, Version: version, Log: log, Ready: func() {
		if err := gateway.NotifySystemd(); err != nil {
			log.Error("can't notify systemd", "error", err)
		}
	}}, func() { lines.Flush(time.Second) }
}

func load(path string, log *slog.Logger) (*config.Config, *relay.Relay, error) {
	c, err := config.Load(path)
	if errors.Is(err, fs.ErrNotExist) && path == config.DefaultPath {
		return nil, nil, usagef("%s is missing; `metad-gateway setup FILE` installs it", path)
	}
	if err != nil {
		return nil, nil, usageError{err}
	}
	nodes, err := gateway.NewRelay(c, log)
	if err != nil {
		return nil, nil, usagef("%s: %w", path, err)
	}
	return c, nodes, nil
}

func serve(in *invocation) error {
	path := in.flags.String("config", config.DefaultPath, "")
	if _, err := in.parse(""); err != nil {
		return err
	}
	options, flush := in.options()
	defer flush()
	c, nodes, err := load(*path, options.Log)
	if err != nil {
		return err
	}
	outliveHangups(options.Log)
	return gateway.Run(in.ctx, c, nodes, options)
}

func guard(in *invocation) error {
	path := in.flags.String("config", config.DefaultPath, "")
	if _, err := in.parse(""); err != nil {
		return err
	}
	options, flush := in.options()
	defer flush()
	outliveHangups(options.Log)
	return gateway.RunGuard(in.ctx, *path, options)
}

func setup(in *invocation) error {
	options := gateway.SetupOptions{Folders: in.folders}
	in.flags.StringVar(&options.Bridge, "bridge", "", "")
	in.flags.BoolVar(&options.DryRun, "dry-run", false, "")
	in.flags.BoolVar(&options.Force, "force", false, "")
	path, err := in.parse("FILE")
	if err != nil {
		return err
	}
	c, nodes, err := load(path, nil)
	if err != nil {
		return err
	}
	// Without root, a dry run would see no VM, and say that none loses its service.
	if os.Geteuid() != 0 {
		return errNeedsRoot
	}
	if isTerminal(os.Stdin) && isTerminal(os.Stdout) {
		options.Confirm = in.confirm
	}
	return gateway.Setup(in.ctx, c, nodes, options, in.stdout)
}

func isTerminal(file *os.File) bool {
	_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
	return err == nil
}

func (in *invocation) confirm(question string) bool {
	fmt.Fprintf(in.stdout, "%s [y/N] ", question)
	// The program catches SIGINT, so Ctrl-C would not interrupt the read.
	agreed := make(chan bool, 1)
	go func() {
		var answer string
		fmt.Scanln(&answer)
		agreed <- strings.EqualFold(answer, "y") || strings.EqualFold(answer, "yes")
	}()
	select {
	case isAgreed := <-agreed:
		return isAgreed
	case <-in.ctx.Done():
		return false
	}
}

// setList is both `use` and `prefer`.
func setList(in *invocation) error {
	options := gateway.SetupOptions{Folders: in.folders}
	in.flags.BoolVar(&options.DryRun, "dry-run", false, "")
	in.flags.BoolVar(&options.Force, "force", false, "")
	operand, err := in.parse("list of URLs, with commas between them")
	if err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return errNeedsRoot
	}
	// Lock the folder, or one of two simultaneous commands would undo the other. `load` reports a missing folder.
	if folder, err := os.Open(filepath.Dir(config.DefaultPath)); err == nil {
		defer folder.Close()
		syscall.Flock(int(folder.Fd()), syscall.LOCK_EX)
	}
	c, _, err := load(config.DefaultPath, nil)
	if err != nil {
		return err
	}
	list, urls := "prefer", strings.Split(operand, ",")
	switch {
	case in.flags.Name() == "use":
		list, c.Nodes = "nodes", urls
	case operand == "none":
		urls, c.Prefer = nil, nil
	default:
		c.Prefer = urls
	}
	if _, err := gateway.NewRelay(c, nil); err != nil {
		return usageError{err}
	}
	return gateway.SetList(in.ctx, c, list, urls, options, in.stdout)
}

func uninstall(in *invocation) error {
	if _, err := in.parse(""); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return errNeedsRoot
	}
	if err := gateway.Uninstall(in.folders); err != nil {
		return err
	}
	fmt.Fprintln(in.stdout, "The gateway is removed from the bridges. Requests for a metadata address now reach the LAN.")
	return nil
}

func status(in *invocation) error {
	format := in.flags.String("o", "text", "")
	in.flags.StringVar(format, "output", "text", "")
	if _, err := in.parse(""); err != nil {
		return err
	}
	if *format != "text" && *format != "json" {
		return usagef("-o: %q is neither text nor json", *format)
	}
	status, err := gateway.ReadStatus(in.ctx, in.folders.Run)
	if err != nil {
		return err
	}
	if *format == "text" {
		status.Print(in.stdout, time.Now())
		return nil
	}
	encoder := json.NewEncoder(in.stdout)
	encoder.SetIndent("", "  ")
	return encoder.Encode(status)
}

func attach(in *invocation) (err error) {
	var a discovery.Attachment
	in.flags.StringVar(&a.MAC, "mac", "", "")
	in.flags.StringVar(&a.VM, "vm", "", "")
	in.flags.StringVar(&a.Network, "network", "", "")
	if a.Tap, err = in.parse("TAP"); err != nil {
		return err
	}
	if a.MAC == "" {
		return usagef("attach needs --mac, the MAC address of the VM's NIC")
	}
	if a.MAC, err = discovery.ParseMAC(a.MAC); err != nil {
		return usagef("--mac: %w", err)
	}
	if len(a.VM) > maxVMNameBytes {
		return usagef("--vm: the name is longer than %d bytes", maxVMNameBytes)
	}
	if a.Network != "" && !config.IsNetworkName(a.Network) {
		return usagef("--network: %q is not a valid network name", a.Network)
	}
	device, err := findDevice(a.Tap)
	if err != nil {
		return err
	}
	if !device.IsTapOrVeth() {
		return usagef("%s is neither a tap nor a veth, so it cannot be attached: every machine behind it would get this NIC's metadata", a.Tap)
	}
	// The guard then protects the tap on any bridge or on none, also if the gateway is not running.
	if a.Network != "" {
		if err := device.SetGuarded(true); err != nil {
			return err
		}
	}
	if err := discovery.Attach(in.folders.Run, device.Index, a); err != nil {
		return err
	}
	status, err := gateway.Sync(in.ctx, in.folders.Run)
	// A VM may start during an outage of the gateway.
	if errors.Is(err, gateway.ErrNotRunning) {
		fmt.Fprintf(in.stdout, "%s is attached. The gateway is not running, and will serve it when it starts.\n", a.Tap)
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s is attached, but %w", a.Tap, err)
	}
	for _, port := range status.Ports {
		if port.Tap == a.Tap && port.State == discovery.Served {
			fmt.Fprintf(in.stdout, "%s is served as %s.\n", a.Tap, port.Name())
			return nil
		} else if port.Tap == a.Tap {
			return fmt.Errorf("%s is attached, but not served: %s", a.Tap, port.Reason)
		}
	}
	return fmt.Errorf("%s was attached, but the device has since disappeared", a.Tap)
}

func detach(in *invocation) error {
	tap, err := in.parse("TAP")
	if err != nil {
		return err
	}
	device, err := findDevice(tap)
	if err != nil {
		return err
	}
	if err := discovery.Detach(in.folders.Run, device.Index); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is not attached", tap)
	} else if err != nil {
		return err
	}
	if _, err := gateway.Sync(in.ctx, in.folders.Run); err != nil && !errors.Is(err, gateway.ErrNotRunning) {
		return fmt.Errorf("%s is detached, but %w", tap, err)
	}
	if err := device.SetGuarded(false); err != nil {
		return fmt.Errorf("%s is detached, but the gateway's nftables rules still block its metadata traffic: %w", tap, err)
	}
	fmt.Fprintf(in.stdout, "%s is detached.\n", tap)
	return nil
}

func move(in *invocation) error {
	network := in.flags.String("network", "", "")
	tap, err := in.parse("TAP")
	if err != nil {
		return err
	}
	if !config.IsNetworkName(*network) {
		return usagef("move needs --network with the name of the network that the tap's bridge or VLAN now belongs to")
	}
	warning, err := gateway.Move(in.ctx, in.folders.Run, tap, *network)
	if err != nil {
		return err
	}
	if warning != "" {
		fmt.Fprintln(in.stderr, "metad-gateway:", warning)
		return nil
	}
	fmt.Fprintf(in.stdout, "%s is served in the network %s.\n", tap, *network)
	return nil
}

func findDevice(name string) (topology.Link, error) {
	t, err := topology.Read()
	if err != nil {
		return topology.Link{}, err
	}
	device, exists := t.ByName(name)
	if !exists {
		return device, fmt.Errorf("this machine has no network device %q", name)
	}
	return device, nil
}

// outliveHangups keeps a service running after SIGHUP, which operators send to make metad and its agent reload.
func outliveHangups(log *slog.Logger) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for range hangups {
			log.Warn("ignored SIGHUP; restart metad-gateway to apply changes to its configuration file")
		}
	}()
}
