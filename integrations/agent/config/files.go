package config

import (
	"fmt"
	"io"
	"os"

	"github.com/BurntSushi/toml"
)

const maxFileBytes = 4 << 20

// ReadFile reads a local file of limited size.
func ReadFile(name string) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if len(content) > maxFileBytes {
		return "", fmt.Errorf("%s is larger than %d MiB", name, maxFileBytes>>20)
	}
	return string(content), err
}

// decodeFile returns the keys of the TOML file that `into` has no field for.
func decodeFile(name string, into any) (unknown []string, err error) {
	text, err := ReadFile(name)
	if err != nil {
		return nil, err
	}
	decoded, err := toml.Decode(text, into)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for _, key := range decoded.Undecoded() {
		unknown = append(unknown, key.String())
	}
	return unknown, nil
}
