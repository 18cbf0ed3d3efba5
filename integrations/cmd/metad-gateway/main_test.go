package main

import (
	"strings"
	"testing"
)

// Each of these calls ends before it touches the machine. test/e2e/gateway runs the commands in a namespace.
func TestWrongArgumentsAreRefused(t *testing.T) {
	for args, want := range map[string]string{
		"":                                   "Usage:",
		"start":                              `unknown command "start"`,
		"setup":                              "setup needs one FILE",
		"setup /nonexistent --dry-run":       "no such file",
		"run --config /dev/null":             "/dev/null: the file has no nodes",
		"use":                                "use needs one list of URLs",
		"prefer https://a https://b":         "prefer needs one list of URLs, with commas",
		"status --wide":                      "not defined: -wide",
		"status -o yaml":                     `"yaml" is neither text nor json`,
		"status tap0":                        `takes no argument, but got "tap0"`,
		"attach nonexistent0":                "attach needs --mac",
		"attach nonexistent0 --mac 52:54":    `--mac: "52:54" is not`,
		"attach a b --mac 52:54:00:00:00:13": "attach needs one TAP",
		"attach --mac 525400000013 nonexistent0 --network a@b":                    `--network: "a@b"`,
		"attach --mac 525400000013 nonexistent0 --vm " + strings.Repeat("x", 129): "longer than 128 bytes",
	} {
		var stdout, stderr strings.Builder
		if code := run(t.Context(), strings.Fields(args), &stdout, &stderr); code != exitBadUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: exit code %d, %s", args, code, stderr.String())
		}
	}
}

func TestHelpNamesEveryCommand(t *testing.T) {
	for name := range commands {
		var stdout strings.Builder
		if code := run(t.Context(), []string{name, "--help"}, &stdout, &stdout); code != 0 || !strings.Contains(stdout.String(), "metad-gateway "+name) {
			t.Errorf("%s: exit code %d, %s", name, code, stdout.String())
		}
	}
}
