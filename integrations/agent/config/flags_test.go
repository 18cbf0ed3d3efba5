package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func parseWith(t *testing.T, file string, args ...string) Settings {
	t.Helper()
	name := filepath.Join(t.TempDir(), "confd.toml")
	if err := os.WriteFile(name, []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}
	settings, err := Parse(append(args, "-config-file", name))
	if err != nil {
		t.Fatal(err)
	}
	return settings
}

func TestAMisspelledSettingIsRefused(t *testing.T) {
	for text, meant := range map[string]string{
		"prefx='/self'": "prefix", "node=['a']": "nodes", "sync_only=true": "sync-only", "dry-run=true": "noop",
		"client-ca-keys='a'": "client_cakeys", "[confd]\nconfdir='/a'": "confdir",
	} {
		name := filepath.Join(t.TempDir(), "confd.toml")
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := Parse([]string{"-config-file", name}); err == nil || !strings.Contains(err.Error(), "write it as "+meant) {
			t.Errorf("%s: %v", text, err)
		}
	}
	parseWith(t, "log_level='debug'\nlog-file='/a'")
}

func TestDefaults(t *testing.T) {
	s := parseWith(t, "")
	if !slices.Equal(s.NodeURLs(), []string{"http://169.254.169.254"}) || s.ConfDir != "/etc/confd" || s.Watch || s.IntervalSeconds != 600 {
		t.Fatalf("%+v", s)
	}
}

func TestFlagsWinOverTheEnvironmentAndTheFile(t *testing.T) {
	t.Setenv("CONFD_CLIENT_CERT", "environment")
	t.Setenv("CONFD_CLIENT_KEY", "environment")
	const file = "nodes=['127.0.0.1:1']\nwatch=true\nprefix='/self'\nclient_cert='file'\ncommand-timeout='5s'\ncolour='red'"
	s := parseWith(t, file, "-node", "127.0.0.1:2", "--node=https://[::1]", "-watch=false", "-client-key", "flag", "-onetime", "--dry-run")
	if !slices.Equal(s.NodeURLs(), []string{"http://127.0.0.1:2", "https://[::1]"}) || s.Watch || !s.Once || !s.DryRun ||
		s.Prefix != "/self" || s.CertFile != "environment" || s.KeyFile != "flag" || s.CommandTimeout != 5*time.Second ||
		!slices.Equal(s.Ignored, []string{"colour"}) {
		t.Fatalf("%+v", s)
	}
}
