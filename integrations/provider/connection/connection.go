// Package connection creates a client for metad's management API (the manage port). It takes the same settings as the CLI metadctl,
// including its contexts: named sets of endpoints and credentials.
package connection

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v2"

	"metad/integrations/client"
)

const maxFileBytes = 1 << 20

var (
	tokenPattern  = regexp.MustCompile(`^[!-~]+$`)
	authorPattern = regexp.MustCompile(`^[!-~]{1,128}$`)
)

// Settings say how to reach a cluster. An empty field is not set. The YAML tags are the keys of a context in metadctl's file.
type Settings struct {
	// Endpoints are separated by commas.
	Endpoints string        `yaml:"endpoints"`
	TokenFile string        `yaml:"token_file"`
	CA        string        `yaml:"ca"`
	Cert      string        `yaml:"cert"`
	Key       string        `yaml:"key"`
	Insecure  *bool         `yaml:"insecure"`
	Token     string        `yaml:"-"`
	Context   string        `yaml:"-"`
	Timeout   time.Duration `yaml:"-"`
}

// Open completes the settings as metadctl does, and returns a client. It sends no request.
func Open(given Settings) (*client.Manage, error) {
	settings, err := complete(given)
	if err != nil {
		return nil, err
	}
	options := client.ManageOptions{Author: author(), Timeout: settings.Timeout}
	if options.Token, err = settings.token(); err != nil {
		return nil, err
	}
	if options.Nodes, err = settings.nodes(options.Token != ""); err != nil {
		return nil, err
	}
	options.TLS, err = client.LoadTLS(readFile,
		client.PEMFile{Setting: "ca", Name: settings.CA},
		client.PEMFile{Setting: "cert", Name: settings.Cert},
		client.PEMFile{Setting: "key", Name: settings.Key})
	if err != nil {
		return nil, err
	}
	return client.NewManage(options)
}

// complete fills in missing settings from the METADCTL_ variables, and then from the context. If the settings name a context,
// the variables are ignored. Unlike metadctl, it never uses the current context: after `metadctl context use`, a state would
// otherwise be applied to another cluster.
func complete(settings Settings) (Settings, error) {
	if settings.Context == "" {
		settings = settings.or(fromVariables())
	}
	if settings.Context != "" {
		saved, err := readContext(settings.Context)
		if err != nil {
			return Settings{}, err
		}
		if settings.Endpoints != "" {
			// The context allows plaintext only for its own endpoints.
			saved.Insecure = nil
		}
		settings = settings.or(saved)
	}
	if settings.Endpoints == "" {
		return Settings{}, errors.New("no cluster is configured; set endpoints or context in the provider block, or METADCTL_ENDPOINTS or METADCTL_CONTEXT")
	}
	return settings, nil
}

// or fills in the missing settings from `other`.
func (s Settings) or(other Settings) Settings {
	s.Endpoints = cmp.Or(s.Endpoints, other.Endpoints)
	s.CA = cmp.Or(s.CA, other.CA)
	s.Insecure = cmp.Or(s.Insecure, other.Insecure)
	s.Context = cmp.Or(s.Context, other.Context)
	// Take the token and the certificate from the same source, because credentials from two sources would conflict.
	if s.Token+s.TokenFile+s.Cert+s.Key == "" {
		s.TokenFile, s.Cert, s.Key = other.TokenFile, other.Cert, other.Key
	}
	return s
}

func fromVariables() Settings {
	get := func(name string) string { return os.Getenv("METADCTL_" + name) }
	settings := Settings{
		Endpoints: get("ENDPOINTS"), TokenFile: get("TOKEN_FILE"), CA: get("CA"), Cert: get("CERT"), Key: get("KEY"), Context: get("CONTEXT"),
	}
	if text := strings.ToLower(get("INSECURE")); text != "" {
		settings.Insecure = new(text == "true" || text == "1")
	}
	return settings
}

func readContext(name string) (Settings, error) {
	file := os.Getenv("METADCTL_CONFIG")
	if file == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return Settings{}, fmt.Errorf("context: %w", err)
		}
		file = filepath.Join(home, ".config", "metadctl.yaml")
	}
	text, err := readFile(file)
	var content struct{ Contexts map[string]Settings }
	if err == nil {
		err = yaml.Unmarshal([]byte(text), &content)
	}
	if err != nil {
		return Settings{}, fmt.Errorf("context: cannot use %s: %w", file, err)
	}
	settings, ok := content.Contexts[name]
	if !ok {
		return Settings{}, fmt.Errorf("context: %s has no context %q, only %q", file, name, slices.Sorted(maps.Keys(content.Contexts)))
	}
	return settings, nil
}

// token returns the token. Its errors quote neither the token nor the file's name, which may be a token by mistake.
func (s Settings) token() (string, error) {
	if s.Token != "" && s.TokenFile != "" {
		return "", errors.New("token and token_file: set only one")
	}
	text := s.Token
	if s.TokenFile != "" {
		content, err := readFile(s.TokenFile)
		if err != nil {
			return "", fmt.Errorf("token_file: cannot read the file: %w", err)
		}
		text = content
	} else if text == "" {
		return "", nil
	}
	// During a rotation, the second line has the old token.
	first, _, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")), "\n")
	if first = strings.TrimSpace(first); len(first) > 1024 || !tokenPattern.MatchString(first) {
		return "", errors.New("expected a token of 1 to 1024 visible ASCII characters without spaces")
	}
	return first, nil
}

func (s Settings) nodes(hasToken bool) ([]string, error) {
	var nodes []string
	hasTLS := false
	for text := range strings.SplitSeq(s.Endpoints, ",") {
		if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
			text = "http://" + text
		}
		if strings.Contains(text, "@") {
			return nil, errors.New("endpoints: a URL can't have a user or a password; set token_file or token")
		}
		node, err := url.Parse(text)
		if err != nil || node.Hostname() == "" || (node.Scheme != "http" && node.Scheme != "https") {
			return nil, fmt.Errorf("endpoints: expected HOST:PORT or http(s)://HOST:PORT, not %q", text)
		}
		if hasToken && node.Scheme == "http" && !isLoopback(node.Hostname()) && (s.Insecure == nil || !*s.Insecure) {
			return nil, fmt.Errorf("%s: the token would be sent unencrypted; use https://, or set insecure = true to allow this", text)
		}
		hasTLS = hasTLS || node.Scheme == "https"
		nodes = append(nodes, text)
	}
	if s.Cert != "" && !hasTLS {
		return nil, errors.New("cert: a certificate needs TLS; write endpoints as https://HOST:PORT")
	}
	return nodes, nil
}

func isLoopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && address.IsLoopback())
}

// readFile omits the name from its errors, because users sometimes pass the secret itself instead of a file name.
func readFile(name string) (string, error) {
	var content []byte
	file, err := os.Open(name)
	if err == nil {
		defer file.Close()
		content, err = io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	}
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return "", failure.Err
	}
	if len(content) > maxFileBytes {
		return "", fmt.Errorf("it is larger than %d MiB", maxFileBytes>>20)
	}
	return string(content), err
}

// author returns the user's login name. The cluster's history records it for writes without a credential.
func author() string {
	for _, variable := range []string{"SUDO_USER", "USER", "LOGNAME"} {
		if name := os.Getenv(variable); authorPattern.MatchString(name) {
			return name
		}
	}
	return ""
}
