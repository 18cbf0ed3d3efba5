package render

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
	"text/template"
	"time"

	"go.yaml.in/yaml/v2"
)

// functions returns the template functions of confd 0.16, and those of yunify's fork of confd.
func functions(store Store, fileChecks FileChecks) template.FuncMap {
	return template.FuncMap{
		"exists": store.exists,
		"get":    store.get,
		"gets":   store.gets,
		"getv":   store.getv,
		"getvs":  store.getvs,
		"ls":     store.ls,
		"lsdir":  store.lsdir,

		"base":       path.Base,
		"dir":        path.Dir,
		"contains":   strings.Contains,
		"join":       strings.Join,
		"replace":    strings.Replace,
		"split":      strings.Split,
		"toLower":    strings.ToLower,
		"toUpper":    strings.ToUpper,
		"trimSuffix": strings.TrimSuffix,

		"atoi":         strconv.Atoi,
		"parseBool":    strconv.ParseBool,
		"base64Decode": base64Decode,
		"base64Encode": func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) },
		"json":         decodeJSON[map[string]any],
		"jsonArray":    decodeJSON[[]any],
		"toJson":       encoder(json.Marshal),
		"toYaml":       encoder(yaml.Marshal),

		"filter":         filter,
		"map":            makeMap,
		"reverse":        reverse,
		"seq":            seq,
		"sortByLength":   sortByLength,
		"sortKVByLength": sortByKeyLength,

		"add": arithmetic(add[int], add[float64]),
		"sub": arithmetic(subtract[int], subtract[float64]),
		"mul": arithmetic(multiply[int], multiply[float64]),
		"div": divide,
		"mod": modulo,
		"max": minOrMax(math.Max),
		"min": minOrMax(math.Min),
		"eq":  equalsAny,
		"ne":  func(a, b any) bool { return !equalsAny(a, b) },
		"lt":  ordering(func(a, b float64) bool { return a < b }),
		"le":  ordering(func(a, b float64) bool { return a <= b }),
		"gt":  ordering(func(a, b float64) bool { return a > b }),
		"ge":  ordering(func(a, b float64) bool { return a >= b }),

		"datetime":   time.Now,
		"fileExists": fileChecks.fileExists,
		"getenv":     getenv,
		"lookupIP":   lookupIPv4,
		"lookupIPV4": lookupIPv4,
		"lookupV4IP": lookupIPv4,
		"lookupIPV6": lookupIPv6,
		"lookupSRV":  lookupSRV,
	}
}

func base64Decode(text string) (string, error) {
	decoded, err := base64.StdEncoding.DecodeString(text)
	return string(decoded), err
}

func decodeJSON[T any](text string) (value T, err error) {
	err = json.Unmarshal([]byte(text), &value)
	return value, err
}

func encoder(marshal func(any) ([]byte, error)) func(any) (string, error) {
	return func(value any) (string, error) {
		encoded, err := marshal(value)
		return string(encoded), err
	}
}

func makeMap(items ...any) (map[string]any, error) {
	made := map[string]any{}
	for ; len(items) > 0; items = items[2:] {
		key, isText := items[0].(string)
		if !isText || len(items) == 1 {
			return nil, fmt.Errorf("expected a string key followed by a value, but the key %v is not a string or has no value", items[0])
		}
		made[key] = items[1]
	}
	return made, nil
}

// FileChecks records the results of the template function `fileExists`, by path.
type FileChecks map[string]bool

// AreOutdated tells whether one of the files has appeared or disappeared since the render.
func (p FileChecks) AreOutdated() bool {
	for name, answer := range p {
		if fileExists(name) != answer {
			return true
		}
	}
	return false
}

func (p FileChecks) fileExists(name string) bool {
	p[name] = fileExists(name)
	return p[name]
}

func fileExists(name string) bool {
	_, err := os.Stat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

func getenv(name string, fallback ...string) string {
	if len(fallback) == 0 {
		return os.Getenv(name)
	}
	return cmp.Or(os.Getenv(name), fallback[0])
}
