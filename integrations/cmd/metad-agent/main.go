// metad-agent keeps the files of a guest up to date with its metadata. See docs/operations/agent.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"metad/integrations/agent"
	"metad/integrations/agent/command"
	"metad/integrations/agent/config"
	"metad/integrations/client"
)

// The build sets it with -ldflags "-X main.version=…".
var version = "dev"

const (
	exitFailure   = 1
	exitBadConfig = 2
)

func main() {
	// Collect garbage early to save memory. By default, the heap grows to 4 MiB before the first collection.
	debug.SetGCPercent(25)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	// Survive if the reader of the log exits. Don't use signal.Ignore: the agent's child processes would inherit it.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if os.Getpid() == 1 {
		command.StartReaper()
	}
	code, err := run(ctx, hangups, os.Args[1:], os.Stdout, os.Stderr)
	if err != nil {
		fmt.Fprintln(os.Stderr, "metad-agent:", err)
	}
	os.Exit(code)
}

func run(ctx context.Context, hangups <-chan os.Signal, args []string, stdout, stderr io.Writer) (exitCode int, err error) {
	settings, err := config.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		config.PrintHelp(stdout)
		return 0, nil
	case err != nil:
		return exitBadConfig, err
	case settings.PrintVersion:
		fmt.Fprintln(stdout, "metad-agent", version)
		return 0, nil
	}
	// This handler quotes control characters, so metadata can't forge a line.
	log := slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: settings.Level()}))
	tls, err := settings.TLS()
	if err != nil {
		return exitBadConfig, err
	}
	nodes, err := client.New(client.Options{Nodes: settings.NodeURLs(), TLS: tls, Log: log, SharedValues: true})
	if err != nil {
		return exitBadConfig, err
	}
	defer nodes.Close()
	a, err := agent.New(settings, nodes, log, stdout)
	if err != nil {
		return exitBadConfig, err
	}
	if err := a.Run(ctx, hangups); err != nil {
		return exitFailure, err
	}
	return 0, nil
}
