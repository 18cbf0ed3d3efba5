package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os/user"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"
	"time"

	"metad/integrations/agent/command"
	"metad/integrations/agent/render"
)

// Resource is a file in conf.d. It describes one destination.
type Resource struct {
	// The resource file.
	Name string
	// The template file. If empty, the destination gets the value of the only key.
	Src  string
	Dest string
	// Src and Dest with symbolic links resolved.
	RealSrc, RealDest string
	// Absolute paths of the metadata.
	Prefix string
	Keys   []string
	// If nil, an existing destination keeps its mode.
	Mode *fs.FileMode
	// -1 if the resource file does not set them.
	UID, GID int
	// Names, which apply only without UID and GID.
	Owner, Group string
	CheckCmd     string
	ReloadCmd    string
	// The time limit of ReloadCmd, which may be command.NoLimit.
	ReloadTimeout time.Duration
	// Whether ReloadCmd runs again after it has failed or was interrupted.
	ReloadRetry bool
	// Unknown settings in the file. Like confd, the agent ignores them.
	Ignored []string
	// Why the destination must not be written, or empty. Unlike an invalid file, this affects no other resource.
	Mistake string
}

type resourceTable struct {
	Src, Dest, Prefix, Mode string
	Keys                    []string
	UID, GID                int
	Owner, Group            string
	CheckCmd                string `toml:"check_cmd"`
	ReloadCmd               string `toml:"reload_cmd"`
	// A string, or the number 0.
	ReloadTimeout any  `toml:"reload_timeout"`
	ReloadRetry   bool `toml:"reload_retry"`
}

func loadResource(name string, settings Settings) (Resource, error) {
	file := struct{ Template resourceTable }{resourceTable{UID: -1, GID: -1, ReloadRetry: true}}
	ignored, err := decodeFile(name, &file)
	if err != nil {
		return Resource{}, err
	}
	resource, err := file.Template.resolve(settings)
	if err == nil {
		err = resource.check()
	}
	if err != nil {
		return Resource{}, fmt.Errorf("%s: %w", name, err)
	}
	resource.Name, resource.Ignored, resource.Mistake = name, ignored, findMisspelling(ignored, optionalSettings, "in the table [template]")
	return resource, nil
}

func (t resourceTable) resolve(settings Settings) (r Resource, err error) {
	if t.Dest == "" {
		return r, errors.New("[template] needs dest")
	}
	r = Resource{UID: t.UID, GID: t.GID, Owner: t.Owner, Group: t.Group, CheckCmd: t.CheckCmd, ReloadCmd: t.ReloadCmd, ReloadRetry: t.ReloadRetry}
	if r.ReloadTimeout, err = t.reloadTimeout(settings); err != nil {
		return r, err
	}
	r.Prefix = path.Join("/", cmp.Or(settings.Prefix, t.Prefix))
	for _, key := range t.Keys {
		r.Keys = append(r.Keys, path.Join(r.Prefix, key))
	}
	if t.Src != "" {
		r.Src = filepath.Join(settings.ConfDir, "templates", t.Src)
		r.RealSrc = realPath(r.Src)
	}
	if t.Mode != "" {
		bits, err := parseMode(t.Mode)
		if err != nil {
			return r, fmt.Errorf(`mode: %q is not a number; pass one like "0644"`, t.Mode)
		}
		r.Mode = new(fs.FileMode(bits).Perm())
	}
	if settings.SyncOnly {
		r.CheckCmd, r.ReloadCmd = "", ""
	}
	r.Dest, err = filepath.Abs(t.Dest)
	r.RealDest = RealDest(r.Dest)
	return r, err
}

// IDs returns the destination's user and group, or -1 for one that is not set. The names are looked up each time, because
// a package may create them after the agent has started.
func (r Resource) IDs() (uid, gid int, err error) {
	uid, gid = r.UID, r.GID
	if uid == -1 && r.Owner != "" {
		found, err := user.Lookup(r.Owner)
		if err != nil {
			return 0, 0, fmt.Errorf("%s: %w; create the user, or set uid instead of owner", r.Name, err)
		}
		uid, _ = strconv.Atoi(found.Uid)
	}
	if gid == -1 && r.Group != "" {
		found, err := user.LookupGroup(r.Group)
		if err != nil {
			return 0, 0, fmt.Errorf("%s: %w; create the group, or set gid instead of group", r.Name, err)
		}
		gid, _ = strconv.Atoi(found.Gid)
	}
	return uid, gid, nil
}

// parseMode reads a number without a leading zero as octal, as chmod does. confd reads it as decimal, which turns "755" into
// a file that everyone can write. It stays decimal only if that gives permissions and octal makes no sense, as with "420",
// which means 0644: as octal, it would give the group a right that the owner does not have.
func parseMode(text string) (uint64, error) {
	bits, err := strconv.ParseUint(text, 0, 32)
	octal, octalErr := strconv.ParseUint(text, 8, 32)
	owner, group, other := octal>>6&7, octal>>3&7, octal&7
	if octalErr == nil && (bits > uint64(fs.ModePerm) || (group&^owner == 0 && other&^group == 0)) {
		return octal, nil
	}
	return bits, err
}

func (t resourceTable) reloadTimeout(settings Settings) (time.Duration, error) {
	if t.ReloadTimeout == nil {
		return cmp.Or(settings.CommandTimeout, command.NoLimit), nil
	}
	text := fmt.Sprint(t.ReloadTimeout)
	timeout, err := time.ParseDuration(text)
	if err != nil || (timeout != 0 && timeout < time.Millisecond) {
		return 0, fmt.Errorf(`reload_timeout: %q is not a duration of at least 1ms; use a number with the unit ms, s, m or h, such as "90s", or 0 for no limit`, text)
	}
	return min(cmp.Or(timeout, command.NoLimit), command.NoLimit), nil
}

func (r Resource) check() error {
	if _, err := r.CheckCommand(r.Dest); err != nil {
		return err
	}
	if r.Src == "" && len(r.Keys) != 1 {
		return fmt.Errorf("[template] has %d keys and no src; set src to a template, or list exactly one key to write its value to dest", len(r.Keys))
	}
	return nil
}

// mayGetTemplateFrom tells whether the other resource writes r's template, or mentions it in its reload command. The template
// may then be missing or invalid until that resource has run.
func (r Resource) mayGetTemplateFrom(other Resource) bool {
	withFolder := filepath.Base(filepath.Dir(r.Src)) + "/" + filepath.Base(r.Src)
	return other.RealDest == r.RealSrc || (other.Name != r.Name && strings.Contains(other.ReloadCmd, withFolder))
}

func (r Resource) checkTemplate() error {
	text, err := ReadFile(r.Src)
	if err != nil {
		return err
	}
	return render.Check(filepath.Base(r.Src), text)
}

// CheckCommand fills in `{{.src}}`. It has no access to metadata, so no value can reach a shell.
func (r Resource) CheckCommand(staged string) (string, error) {
	parsed, err := template.New("check_cmd").Parse(r.CheckCmd)
	if err != nil {
		return "", err
	}
	var command strings.Builder
	err = parsed.Execute(&command, map[string]string{"src": staged})
	return command.String(), err
}
