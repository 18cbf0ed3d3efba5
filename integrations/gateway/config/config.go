// Package config reads the file that `metadctl gateway add` writes.
package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v2"
)

// DefaultPath is where `setup` installs the file.
const DefaultPath = "/etc/metad-gateway/gateway.yaml"

const maxFileBytes = 1 << 20

// Config is the gateway's file. The relay checks Nodes, Prefer, CA and Key. The cluster may assign further networks on ManagedBridges.
type Config struct {
	Name           string    `yaml:"name"`
	Nodes          []string  `yaml:"nodes"`
	Prefer         []string  `yaml:"prefer,omitempty"`
	FixedNodes     bool      `yaml:"fixed_nodes,omitempty"`
	Networks       []Network `yaml:"networks"`
	ManagedBridges Patterns  `yaml:"managed_bridges,omitempty"`
	MetricsListen  string    `yaml:"metrics_listen,omitempty"`
	CA             string    `yaml:"ca"`
	Key            string    `yaml:"key"`
}

// Network says which bridge, or which VLAN of a bridge, is a network. Without a bridge, it has only the taps that
// `metad-gateway attach` adds to it.
type Network struct {
	Name   string `yaml:"network" json:"network"`
	Bridge string `yaml:"bridge,omitempty" json:"bridge,omitempty"`
	VLAN   int    `yaml:"vlan,omitempty" json:"vlan,omitempty"`
}

var (
	networkName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
	deviceName  = regexp.MustCompile(`^[^\x00-\x20\x7f/:]{1,15}$`)
)

// IsNetworkName tells whether the nodes would accept the name.
func IsNetworkName(name string) bool {
	return networkName.MatchString(name)
}

// Load reads and checks a file. Its errors begin with the path.
func Load(path string) (*Config, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	c, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

// Parse refuses unknown members: a misspelt `vlan` would give a network to the wrong guests.
func Parse(text []byte) (*Config, error) {
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("the file is larger than %d bytes", maxFileBytes)
	}
	var c Config
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.SetStrict(true)
	if err := decoder.Decode(&c); err != nil && err != io.EOF {
		return nil, redactYAMLError(err)
	}
	var next any
	if err := decoder.Decode(&next); err != io.EOF && (err != nil || next != nil) {
		return nil, errors.New("the file has a second YAML document; a hypervisor has one gateway, which can have several networks")
	}
	return &c, c.Check()
}

var lineNumber = regexp.MustCompile(`^yaml: (?:unmarshal errors:\s+)?(line \d+: )?`)

// redactYAMLError replaces an error of the YAML library, which quotes the file. A wrong file may be a token or a key.
func redactYAMLError(err error) error {
	reason := "this is not valid YAML"
	if mistakes, ok := errors.AsType[*yaml.TypeError](err); ok {
		switch first := mistakes.Errors[0]; {
		case strings.HasSuffix(first, "not found in type config.Network"):
			reason = "unknown field; a network has only the fields network, bridge and vlan"
		case strings.HasSuffix(first, "not found in type config.Config"):
			reason = "unknown field; the file has only the fields name, nodes, prefer, fixed_nodes, networks, managed_bridges, metrics_listen, ca and key"
		case strings.Contains(first, "already set in type"):
			reason = "this field is set twice"
		case strings.HasSuffix(first, "into config.Config"):
			reason = "this is not a gateway configuration file"
		case strings.Contains(first, "into []") || strings.HasSuffix(first, "into config.Patterns"):
			reason = "expected a list"
		default:
			reason = "a value has the wrong type"
		}
	}
	var line string
	if match := lineNumber.FindStringSubmatch(err.Error()); match != nil {
		line = match[1]
	}
	return fmt.Errorf("%s%s; `metadctl gateway add` writes a valid file", line, reason)
}

// Check returns the first mistake.
func (c *Config) Check() error {
	const incomplete = "the file has no %s; `metadctl gateway add` writes a complete one"
	switch {
	case len(c.Nodes) == 0:
		return fmt.Errorf(incomplete, "nodes")
	case len(c.Networks) == 0 && len(c.ManagedBridges) == 0:
		return fmt.Errorf(incomplete, "networks")
	case c.Key == "":
		return fmt.Errorf(incomplete, "key")
	}
	if c.MetricsListen != "" {
		_, port, _ := net.SplitHostPort(c.MetricsListen)
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return fmt.Errorf("metrics_listen: %q is not an address such as 127.0.0.1:9612", c.MetricsListen)
		}
	}
	if err := c.ManagedBridges.check(); err != nil {
		return fmt.Errorf("managed_bridges: %w", err)
	}
	for i, network := range c.Networks {
		if err := network.Check(c.Networks[:i]...); err != nil {
			return fmt.Errorf("networks: %w", err)
		}
	}
	return nil
}

// Check returns the first mistake. The network must not have the bridge and VLAN of an earlier one.
func (n Network) Check(earlier ...Network) error {
	switch {
	case !IsNetworkName(n.Name):
		return fmt.Errorf("%q is not a valid network name", n.Name)
	case n.Bridge != "" && !deviceName.MatchString(n.Bridge):
		return fmt.Errorf("%q is not a valid bridge name", n.Bridge)
	case n.VLAN < 0 || n.VLAN > 4094:
		return fmt.Errorf("vlan %d of the network %s is not between 1 and 4094", n.VLAN, n.Name)
	}
	for _, other := range earlier {
		if n.Bridge != "" && other.Bridge == n.Bridge && other.VLAN == n.VLAN {
			return fmt.Errorf("%s is listed twice, for the networks %s and %s", n.BridgeSpec(), other.Name, n.Name)
		}
	}
	return nil
}

// BridgeSpec returns the bridge and the VLAN as `metadctl gateway add` spells them: br0, or br0:20.
func (n Network) BridgeSpec() string {
	if n.VLAN == 0 {
		return n.Bridge
	}
	return fmt.Sprintf("%s:%d", n.Bridge, n.VLAN)
}

// TextWith returns the file's text with the list `nodes` or `prefer` replaced by `urls`. c must have the new list already. The
// operator's comments are kept, unless the old text is YAML that this simple edit can't handle.
func (c *Config) TextWith(old []byte, list string, urls []string) ([]byte, error) {
	var line []byte
	if len(urls) > 0 {
		line, _ = yaml.Marshal(map[string][]string{list: urls})
	}
	span := regexp.MustCompile(`(?m)^` + list + `:.*\n(?:[ \]-].*\n)*|\z`).FindIndex(old)
	text := fmt.Appendf(nil, "%s%s%s", old[:span[0]], line, old[span[1]:])
	if edited, err := Parse(text); err == nil && reflect.DeepEqual(edited, c) {
		return text, nil
	}
	return c.Marshal()
}

// Marshal returns the text of the file.
func (c *Config) Marshal() ([]byte, error) {
	return yaml.Marshal(c)
}
