package config

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
)

const defaultFile = "/etc/confd/confd.toml"

// Parse combines the defaults, confd.toml, the environment and the flags. Later ones win.
// It returns flag.ErrHelp for -help.
func Parse(args []string) (Settings, error) {
	// Parse the flags twice: first to find the config file, and then to override the file's settings.
	settings := defaults()
	file, err := settings.readFlags(args)
	if err != nil || settings.PrintVersion {
		return settings, err
	}
	settings = defaults()
	err = settings.readFile(cmp.Or(file, defaultFile))
	if err != nil && (file != "" || !errors.Is(err, fs.ErrNotExist)) {
		return settings, err
	}
	settings.readEnvironment()
	if _, err := settings.readFlags(args); err != nil {
		return settings, err
	}
	return settings, settings.check()
}

// PrintHelp lists the flags.
func PrintHelp(out io.Writer) {
	fmt.Fprint(out, "Usage: metad-agent [FLAGS]\n\nKeeps files up to date with metadata. A flag takes one or two dashes.\n\n")
	settings := defaults()
	flags := settings.flags(new(string), new([]string))
	flags.SetOutput(out)
	flags.PrintDefaults()
}

func (s *Settings) readFlags(args []string) (file string, err error) {
	var nodes []string
	flags := s.flags(&file, &nodes)
	if err := flags.Parse(args); err != nil {
		return "", fmt.Errorf("%w; see -help", err)
	}
	if flags.NArg() > 0 {
		return "", fmt.Errorf("unexpected argument %q; see -help", flags.Arg(0))
	}
	if nodes != nil {
		s.Nodes = nodes
	}
	return file, nil
}

func (s *Settings) flags(file *string, nodes *[]string) *flag.FlagSet {
	flags := flag.NewFlagSet("metad-agent", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	text := func(value *string, name, help string) { flags.StringVar(value, name, *value, help) }
	toggle := func(value *bool, name, help string) { flags.BoolVar(value, name, *value, help) }

	flags.Func("node", "`URL` or HOST:PORT of a node's metadata port; repeat it for more nodes (default "+defaultNode+")", func(node string) error {
		*nodes = append(*nodes, node)
		return nil
	})
	text(&s.Backend, "backend", "Backend type, for compatibility with confd; only metad is supported")
	text(&s.Scheme, "scheme", "URL scheme (http or https) for nodes that are given as HOST:PORT")
	text(&s.CAFile, "client-ca-keys", "CA certificates for https nodes, as a PEM `file`")
	text(&s.CertFile, "client-cert", "Client certificate for mTLS, as a PEM `file`")
	text(&s.KeyFile, "client-key", "Key of the client certificate, as a PEM `file`")
	text(file, "config-file", "TOML `file` with settings (default "+defaultFile+", if it exists)")
	text(&s.ConfDir, "confdir", "The `folder` that contains conf.d and templates")
	text(&s.Prefix, "prefix", "A `path` that replaces the prefix of every resource")
	text(&s.StateDir, "state-dir", "The `folder` for state that must survive a restart: pending reloads, and whether this machine was a registered host")
	text(&s.LogLevel, "log-level", "Lowest `level` to log: debug, info, warn or error")
	toggle(&s.Watch, "watch", "Wait for changes, and apply each one at once")
	toggle(&s.Once, "once", "Apply the current metadata, and exit")
	toggle(&s.Once, "onetime", "The same as -once")
	toggle(&s.DryRun, "dry-run", "Print the differences, and change nothing")
	toggle(&s.DryRun, "noop", "The same as -dry-run")
	toggle(&s.SyncOnly, "sync-only", "Replace files without running check_cmd or reload_cmd")
	toggle(&s.KeepStageFile, "keep-stage-file", "If a rendered file fails check_cmd, keep it next to its destination for inspection")
	toggle(&s.PrintVersion, "version", "Print the version, and exit")
	flags.IntVar(&s.IntervalSeconds, "interval", s.IntervalSeconds, "Polling interval in `seconds`, used if neither -watch nor -once is set")
	flags.DurationVar(&s.CommandTimeout, "command-timeout", s.CommandTimeout, "Time limit of each check_cmd and reload_cmd (default 1m for check_cmd, and no limit for reload_cmd)")
	flags.DurationVar(&s.RetryFor, "retry-for", s.RetryFor, "How long -once keeps retrying while metadata is unavailable")
	toggle(&s.Group, "group", "Report this machine's presence to its group, and take a slot before each reload")
	text(&s.HealthCmd, "health-cmd", "With -group: a shell `command` that succeeds while the service works")
	flags.DurationVar(&s.HealthInterval, "health-interval", s.HealthInterval, "Time between two runs of -health-cmd")
	flags.DurationVar(&s.HealthDelay, "health-delay", s.HealthDelay, "How long after a reload -health-cmd may still see the old configuration")
	flags.DurationVar(&s.HealthGrace, "health-grace", s.HealthGrace, "How long -health-cmd may fail after a reload")
	flags.DurationVar(&s.Settle, "settle", s.Settle, "With -watch: reload only when the metadata has not changed for this long")
	return flags
}
