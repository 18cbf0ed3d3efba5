// metad-gateway serves the metadata address on each VM's tap. See docs/operations/libvirt.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/discovery"
)

// The build sets it with -ldflags "-X main.version=…".
var version = "dev"

const (
	exitFailure  = 1
	exitBadUsage = 2
)

const help = `metad-gateway serves metadata at 169.254.169.254 and fe80::a9fe:a9fe to the VMs of this hypervisor.
It forwards requests to the cluster, and identifies each VM by its NIC. All commands need root.

Usage:
  metad-gateway setup FILE [--bridge BRIDGE] [--dry-run] [--force]
      Check the configuration file from "metadctl gateway add", install it, and start the service.
      --bridge    Bridge for a network that has no bridge in FILE (default: the machine's only bridge)
      --dry-run   Only list the running VMs, and whether they would get metadata
      --force     Skip the confirmation, and continue even if VMs served by the HAProxy recipe would lose metadata

  metad-gateway use URL[,URL...] [--dry-run] [--force]
  metad-gateway prefer URL[,URL...]|none [--dry-run] [--force]
      Set the nodes to connect to (use) or to try first (prefer), in the configuration file and the running gateway.
      --dry-run   Only check the nodes
      --force     Continue even if none of these nodes accepts the gateway

  metad-gateway status [-o|--output json]
      List the networks, the nodes, and each tap with its VM, its host and the last response.

  metad-gateway attach TAP --mac MAC [--vm NAME] [--network NETWORK]
      Serve a tap of a hypervisor other than libvirt and Proxmox, until the tap is deleted or renamed.
      --mac       MAC address of the VM's NIC
      --vm        Name of the VM, shown in status and in the request log
      --network   Network from the configuration file, for a tap that is on none of the gateway's bridges

  metad-gateway detach TAP
      Stop serving an attached tap, and close its open requests.

  metad-gateway move TAP --network NETWORK
      Resume serving a tap whose bridge or VLAN changed networks. The VM can then read the new network's data.
      --network   The network that the tap's bridge or VLAN now belongs to

  metad-gateway uninstall
      Stop and disable the services, and remove the nftables rules and the saved assignment. Keep the configuration file.

  metad-gateway run [--config FILE]
      Run the gateway in the foreground (default: ` + config.DefaultPath + `).

  metad-gateway guard [--config FILE]
      Only maintain the nftables rules that block metadata traffic on the bridges, even while the gateway is stopped.

  metad-gateway --version
`

// The main thread must stay in the machine's network namespace: /proc/self shows the namespace of the main thread. This
// lock keeps other goroutines off that thread, such as the one that enters the listeners' namespace.
func init() {
	runtime.LockOSThread()
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	// Catch SIGPIPE, so that the gateway survives if the reader of its log exits.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	code := make(chan int)
	// Work in another goroutine: init has locked this one to its thread, which makes it slow to wake.
	go func() { code <- run(ctx, os.Args[1:], os.Stdout, os.Stderr) }()
	os.Exit(<-code)
}

// usageError is a mistake in the arguments or in the configuration file. Trying again can't help.
type usageError struct{ error }

func usagef(format string, args ...any) error {
	return usageError{fmt.Errorf(format, args...)}
}

// invocation is one call of a command.
type invocation struct {
	ctx            context.Context
	args           []string
	flags          *flag.FlagSet
	folders        discovery.Folders
	stdout, stderr io.Writer
}

var commands = map[string]func(*invocation) error{
	"setup": setup, "status": status, "attach": attach, "detach": detach, "uninstall": uninstall, "run": serve, "guard": guard,
	"use": setList, "prefer": setList, "move": move,
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) (exitCode int) {
	if len(args) == 0 {
		fmt.Fprint(stderr, help)
		return exitBadUsage
	}
	var err error
	switch command, name := commands[args[0]], strings.TrimLeft(args[0], "-"); {
	case command != nil:
		flags := flag.NewFlagSet(name, flag.ContinueOnError)
		flags.SetOutput(io.Discard)
		err = command(&invocation{ctx, args[1:], flags, discovery.DefaultFolders, stdout, stderr})
	case name == "version":
		fmt.Fprintln(stdout, "metad-gateway", version)
	case name == "help" || name == "h":
		err = flag.ErrHelp
	default:
		err = usagef("unknown command %q; see metad-gateway --help", args[0])
	}
	switch {
	case err == nil:
		return 0
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(stdout, help)
		return 0
	}
	fmt.Fprintln(stderr, "metad-gateway:", err)
	if errors.As(err, new(usageError)) {
		return exitBadUsage
	}
	return exitFailure
}

// parse takes options before and after the operand. It requires one operand, or none if operandName is empty.
func (in *invocation) parse(operandName string) (operand string, err error) {
	var operands []string
	for rest := in.args; ; rest = in.flags.Args()[1:] {
		if err := in.flags.Parse(rest); errors.Is(err, flag.ErrHelp) {
			return "", err
		} else if err != nil {
			return "", usagef("%s: %v; see metad-gateway --help", in.flags.Name(), err)
		}
		if in.flags.NArg() == 0 {
			break
		}
		operands = append(operands, in.flags.Arg(0))
	}
	switch {
	case operandName == "" && len(operands) > 0:
		return "", usagef("%s takes no argument, but got %q", in.flags.Name(), operands[0])
	case operandName == "":
		return "", nil
	case len(operands) != 1:
		return "", usagef("%s needs one %s; see metad-gateway --help", in.flags.Name(), operandName)
	}
	return operands[0], nil
}
