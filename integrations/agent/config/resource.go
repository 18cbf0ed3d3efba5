package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"

	"metad/integrations/agent/render"
)

// Resource is a file in conf.d. It describes one destination.
type Resource struct {
	// The resource file.
	Name string
	// The template file. Empty: the destination equals the only key.
	Src  string
	Dest string
	// Absolute paths of the metadata.
	Prefix string
	Keys   []string
	// Nil: that of the existing destination.
	Mode      *fs.FileMode
	UID, GID  int
	CheckCmd  string
	ReloadCmd string
	// The names in the file that confd ignores too.
	Ignored []string
}

type resourceTable struct {
	Src, Dest, Prefix, Mode string
	Keys                    []string
	UID, GID                int
	CheckCmd                string `toml:"check_cmd"`
	ReloadCmd               string `toml:"reload_cmd"`
}

// LoadResources reads conf.d in lexical order, and checks the templates. The error names every broken file.
func LoadResources(settings Settings) ([]Resource, error) {
	var resources []Resource
	var problems []error
	// With the slash, the walk also enters a conf.d that is a symbolic link.
	root := filepath.Join(settings.ConfDir, "conf.d") + "/"
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(name, "toml") {
			return err
		}
		resource, err := loadResource(name, settings)
		resources, problems = append(resources, resource), append(problems, err)
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) && resources == nil {
		return nil, nil
	}
	return resources, errors.Join(append(problems, err)...)
}

func loadResource(name string, settings Settings) (Resource, error) {
	file := struct{ Template resourceTable }{resourceTable{UID: -1, GID: -1}}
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
	resource.Name, resource.Ignored = name, ignored
	return resource, nil
}

func (t resourceTable) resolve(settings Settings) (r Resource, err error) {
	if t.Dest == "" {
		return r, errors.New("[template] needs dest")
	}
	r = Resource{UID: t.UID, GID: t.GID, CheckCmd: t.CheckCmd, ReloadCmd: t.ReloadCmd}
	r.Prefix = path.Join("/", cmp.Or(settings.Prefix, t.Prefix))
	for _, key := range t.Keys {
		r.Keys = append(r.Keys, path.Join(r.Prefix, key))
	}
	if t.Src != "" {
		r.Src = filepath.Join(settings.ConfDir, "templates", t.Src)
	}
	if r.UID == -1 {
		r.UID = os.Geteuid()
	}
	if r.GID == -1 {
		r.GID = os.Getegid()
	}
	if t.Mode != "" {
		// As in confd, a number without a leading zero is decimal.
		bits, err := strconv.ParseUint(t.Mode, 0, 32)
		if err != nil {
			return r, fmt.Errorf(`mode: %q is not a number; pass one like "0644"`, t.Mode)
		}
		r.Mode = new(fs.FileMode(bits).Perm())
	}
	if settings.SyncOnly {
		r.CheckCmd, r.ReloadCmd = "", ""
	}
	r.Dest, err = filepath.Abs(t.Dest)
	return r, err
}

func (r Resource) check() error {
	if _, err := r.CheckCommand(r.Dest); err != nil {
		return err
	}
	if r.Src == "" {
		if len(r.Keys) != 1 {
			return fmt.Errorf("[template] has %d keys and no src; name a template, or exactly one key", len(r.Keys))
		}
		return nil
	}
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
