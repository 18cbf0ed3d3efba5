package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Folder is the content of conf.d. Each TOML file there is a resource, which describes one file that the agent writes.
type Folder struct {
	// In the lexical order of their files.
	Resources []Resource
	// The errors in resource files that another resource writes. They must not keep the agent from starting, or no later
	// version could correct those files.
	Broken error
	// Symbolic links to folders. Like confd, the agent does not follow them.
	LinkedFolders []string
	// The real paths of conf.d and of its resource files.
	root  string
	files []string
}

// LoadFolder reads conf.d, and checks the templates. The error names every broken file.
func LoadFolder(settings Settings) (Folder, error) {
	// With the slash, the walk also enters a conf.d that is a symbolic link.
	root := filepath.Join(settings.ConfDir, "conf.d") + "/"
	f := Folder{root: realPath(root)}
	names, err := f.list(root)
	problems := map[string]error{}
	for _, name := range names {
		f.files = append(f.files, realPath(name))
		if resource, err := loadResource(name, settings); err != nil {
			problems[name] = err
		} else {
			f.Resources = append(f.Resources, resource)
		}
	}
	for _, r := range f.Resources {
		if r.Src != "" && !slices.ContainsFunc(f.Resources, r.mayGetTemplateFrom) {
			if err := r.checkTemplate(); err != nil {
				problems[r.Name] = fmt.Errorf("%s: %w", r.Name, err)
			}
		}
	}
	for i, name := range names {
		if slices.ContainsFunc(f.Resources, func(r Resource) bool { return r.RealDest == f.files[i] }) {
			f.Broken = errors.Join(f.Broken, problems[name])
		} else {
			err = errors.Join(err, problems[name])
		}
	}
	f.Resources = slices.DeleteFunc(f.Resources, func(r Resource) bool { return problems[r.Name] != nil })
	markSharedDests(f.Resources)
	return f, err
}

func (f *Folder) list(root string) (names []string, err error) {
	err = filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if stat, err := os.Stat(name); err == nil && stat.IsDir() {
			// Don't report a link to a folder inside conf.d, as in a Kubernetes volume. The walk visits that folder anyway.
			if !f.contains(realPath(name)) {
				f.LinkedFolders = append(f.LinkedFolders, name)
			}
		} else if strings.HasSuffix(name, "toml") {
			names = append(names, name)
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) && names == nil {
		return nil, nil
	}
	return names, err
}

func (f Folder) contains(real string) bool {
	return strings.HasPrefix(real+"/", f.root+"/")
}

// IsWrittenBy tells whether the destination of the resource is a resource file.
func (f Folder) IsWrittenBy(r Resource) bool {
	return (f.contains(r.RealDest) && strings.HasSuffix(r.RealDest, "toml")) || slices.Contains(f.files, r.RealDest)
}

// realPath returns an absolute path without symbolic links, even if the end of the path is missing.
func realPath(name string) string {
	name, _ = filepath.Abs(name)
	if real, err := filepath.EvalSymlinks(name); err == nil {
		return real
	}
	if name == filepath.Dir(name) {
		return name
	}
	return RealDest(name)
}

// RealDest returns the canonical path of a destination. It resolves symbolic links in the folders, but not in the last
// element, because the agent would replace such a link.
func RealDest(dest string) string {
	return filepath.Join(realPath(filepath.Dir(dest)), filepath.Base(dest))
}
