// Package config reads the local configuration of the agent: flags, confd.toml and resource files.
package config

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"metad/integrations/client"
)

const (
	defaultNode = "http://169.254.169.254"
	// A year.
	maxIntervalSeconds = 365 * 24 * 3600
)

// Settings is the agent's configuration. Its names in confd.toml are those of confd.
type Settings struct {
	Backend         string   `toml:"backend"`
	Nodes           []string `toml:"nodes"`
	Scheme          string   `toml:"scheme"`
	CAFile          string   `toml:"client_cakeys"`
	CertFile        string   `toml:"client_cert"`
	KeyFile         string   `toml:"client_key"`
	ConfDir         string   `toml:"confdir"`
	Prefix          string   `toml:"prefix"`
	Watch           bool     `toml:"watch"`
	IntervalSeconds int      `toml:"interval"`
	Once            bool     `toml:"onetime"`
	DryRun          bool     `toml:"noop"`
	SyncOnly        bool     `toml:"sync-only"`
	KeepStageFile   bool     `toml:"keep-stage-file"`
	LogLevel        string   `toml:"log-level"`

	StateDir       string        `toml:"state-dir"`
	CommandTimeout time.Duration `toml:"command-timeout"`
	RetryFor       time.Duration `toml:"retry-for"`

	Group          bool          `toml:"group"`
	HealthCmd      string        `toml:"health-cmd"`
	HealthInterval time.Duration `toml:"health-interval"`
	HealthDelay    time.Duration `toml:"health-delay"`
	HealthGrace    time.Duration `toml:"health-grace"`
	Settle         time.Duration `toml:"settle"`

	PrintVersion bool `toml:"-"`
	// Unknown settings in confd.toml that resemble no real one. Like confd, the agent ignores them.
	Ignored []string `toml:"-"`
}

func defaults() Settings {
	return Settings{
		Backend:         "metad",
		Scheme:          "http",
		ConfDir:         "/etc/confd",
		IntervalSeconds: 600,
		LogLevel:        "info",
		StateDir:        "/var/lib/metad-agent",
		RetryFor:        time.Minute,
		HealthInterval:  time.Second,
		HealthDelay:     time.Second,
		HealthGrace:     10 * time.Second,
	}
}

// The settings of confd that the agent does not support, by their names in confd.toml.
var unsupportedSettings = []string{
	"app_id", "auth_token", "auth_type", "basic_auth", "client_insecure", "file", "filter", "password", "path", "role_id",
	"secret_id", "secret_keyring", "separator", "srv_domain", "srv_record", "table", "user_id", "username",
}

var logLevels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn,
	"error": slog.LevelError, "fatal": slog.LevelError, "panic": slog.LevelError,
}

func (s *Settings) readFile(name string) error {
	unknown, err := decodeFile(name, s)
	if err != nil {
		return err
	}
	var problems []error
	for _, key := range unknown {
		if slices.Contains(unsupportedSettings, key) {
			problems = append(problems, fmt.Errorf("%s: the agent does not support the setting %s; remove it", name, key))
		}
	}
	if mistake := findMisspelling(unknown, decisiveSettings, "outside any table"); mistake != "" {
		problems = append(problems, fmt.Errorf("%s: %s", name, mistake))
	}
	s.Ignored = unknown
	return errors.Join(problems...)
}

func (s *Settings) readEnvironment() {
	s.CAFile = cmp.Or(os.Getenv("CONFD_CLIENT_CAKEYS"), s.CAFile)
	s.CertFile = cmp.Or(os.Getenv("CONFD_CLIENT_CERT"), s.CertFile)
	s.KeyFile = cmp.Or(os.Getenv("CONFD_CLIENT_KEY"), s.KeyFile)
}

func (s Settings) check() error {
	_, isLevel := logLevels[strings.ToLower(cmp.Or(s.LogLevel, "info"))]
	switch {
	case s.Backend != "metad":
		return fmt.Errorf("the agent does not support the backend %q; pass -backend metad", s.Backend)
	case !isLevel:
		return fmt.Errorf("log-level: %q is not a level; pass debug, info, warn or error", s.LogLevel)
	case !s.Once && !s.Watch && (s.IntervalSeconds < 1 || s.IntervalSeconds > maxIntervalSeconds):
		return fmt.Errorf("interval: %d is out of range; pass 1 to %d seconds", s.IntervalSeconds, maxIntervalSeconds)
	case s.CommandTimeout != 0 && s.CommandTimeout < time.Millisecond:
		return fmt.Errorf("command-timeout: %s is too short; pass a duration like 60s", s.CommandTimeout)
	case s.RetryFor < 0:
		return fmt.Errorf("retry-for: %s is negative; pass a duration like 60s", s.RetryFor)
	case s.HealthCmd != "" && !s.Group:
		return errors.New("health-cmd has no effect without -group; pass both")
	case s.HealthInterval < 100*time.Millisecond || s.HealthInterval > time.Hour:
		return fmt.Errorf("health-interval: %s is out of range; pass 100ms to 1h", s.HealthInterval)
	case s.HealthDelay < 0 || s.HealthDelay > time.Hour:
		return fmt.Errorf("health-delay: %s is out of range; pass 0s to 1h", s.HealthDelay)
	case s.HealthGrace < 0 || s.HealthGrace > time.Hour:
		return fmt.Errorf("health-grace: %s is out of range; pass 0s to 1h", s.HealthGrace)
	case s.Settle != 0 && (s.Settle < time.Millisecond || s.Settle > time.Hour):
		return fmt.Errorf("settle: %s is out of range; pass 1ms to 1h, or 0s", s.Settle)
	case s.Settle != 0 && !s.Watch:
		return errors.New("settle has no effect without -watch; pass both")
	}
	return nil
}

// CommandWait returns the time limit of a check, which is also how long a stop waits for a reload.
func (s Settings) CommandWait() time.Duration {
	return cmp.Or(s.CommandTimeout, time.Minute)
}

// Level returns the lowest level to log.
func (s Settings) Level() slog.Level {
	return logLevels[strings.ToLower(s.LogLevel)]
}

// NodeURLs adds the scheme to the nodes that have none.
func (s Settings) NodeURLs() []string {
	if len(s.Nodes) == 0 {
		return []string{defaultNode}
	}
	urls := slices.Clone(s.Nodes)
	for i, node := range urls {
		if !strings.Contains(node, "://") {
			urls[i] = s.Scheme + "://" + node
		}
	}
	return urls
}

// TLS loads the certificates for https nodes.
func (s Settings) TLS() (*tls.Config, error) {
	return client.LoadTLS(ReadFile,
		client.PEMFile{Setting: "client-ca-keys", Name: s.CAFile},
		client.PEMFile{Setting: "client-cert", Name: s.CertFile},
		client.PEMFile{Setting: "client-key", Name: s.KeyFile})
}
