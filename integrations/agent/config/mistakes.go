package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// This file finds the mistakes that confd accepts, although they produce a wrong file.

// `dest` is not listed, because a resource without it is invalid anyway.
var optionalSettings = []string{"src", "prefix", "keys", "mode", "uid", "gid", "owner", "group", "check_cmd", "reload_cmd", "reload_timeout", "reload_retry"}

// The settings of confd.toml that decide which files get which data, and when.
var decisiveSettings = []string{
	"nodes", "scheme", "client_cakeys", "client_cert", "client_key", "confdir", "prefix", "watch", "interval", "onetime", "noop",
	"sync-only", "state-dir", "command-timeout", "health-cmd",
}

// plainSpelling removes separators, and replaces the words that other tools use for the same settings.
var plainSpelling = strings.NewReplacer("_", "", "-", "", "command", "cmd", "source", "src",
	"permissions", "mode", "perms", "mode", "chmod", "mode", "file", "", "dryrun", "noop", "dry-run", "noop", "dry_run", "noop")

// findMisspelling describes the first unknown key that resembles one of the settings, which belong in `place`. Other keys
// may belong to a fork of confd.
func findMisspelling(unknown, settings []string, place string) string {
	for _, key := range unknown {
		name := plainSpelling.Replace(strings.ToLower(key[strings.LastIndex(key, ".")+1:]))
		for _, setting := range settings {
			if isWithinOneTypo(name, plainSpelling.Replace(setting)) {
				return fmt.Sprintf("unknown setting %s; write it as %s %s, or remove it", key, setting, place)
			}
		}
	}
	return ""
}

// isWithinOneTypo allows one added, missing or changed letter, or two swapped letters.
func isWithinOneTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" {
		return len(a)+len(b) <= 1
	}
	return a[1:] == b || a == b[1:] || a[1:] == b[1:] || (len(a) > 1 && a[1:2]+a[:1]+a[2:] == b)
}

// markSharedDests marks the resources that would overwrite each other. Equal resources do no harm, and are normal in a
// Kubernetes volume, where each file has two names.
func markSharedDests(resources []Resource) {
	original := slices.Clone(resources)
	for i, r := range original {
		for _, other := range original {
			if r.Name = other.Name; r.RealDest == other.RealDest && !reflect.DeepEqual(r, other) {
				resources[i].Mistake = other.Name + " has the same dest; remove one of the two resources, or change its dest"
			}
		}
	}
}
