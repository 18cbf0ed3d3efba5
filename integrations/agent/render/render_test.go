package render

import (
	"strings"
	"testing"
)

var store = Store{"/a/c": "1", "/a/b/x": "2", "/a/b/long": "3"}

// The golden files of the agent cover the functions of the fork.
func TestTheAdditionsOfConfd016(t *testing.T) {
	for text, want := range map[string]string{
		`[{{getv "/none" ""}}] {{ls "/a/b"}} {{eq "b" "a" "b"}}`:               "[] [long x] true",
		`{{seq 1 (add (atoi "1") 2)}} {{seq 2 1}}`:                             "[1 2 3] []",
		`{{parseBool "T"}} {{trimSuffix "a.b" ".b"}}`:                          "true a",
		`{{reverse (sortByLength (split "bb a ccc" " "))}}`:                    "[ccc bb a]",
		`{{sortKVByLength (gets "/a/b/*")}}`:                                   "[{/a/b/x 2} {/a/b/long 3}]",
		`{{reverse (sortKVByLength (gets "/a/b/*"))}}`:                         "[{/a/b/long 3} {/a/b/x 2}]",
		`{{lookupIPV4 "127.0.0.1"}} {{lookupIPV6 "::1"}} {{lookupV4IP "::1"}}`: "[127.0.0.1] [::1] []",
	} {
		if got, err := Render("t", text, store, FileChecks{}); err != nil || string(got) != want {
			t.Errorf("%s gives %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestFailures(t *testing.T) {
	for text, part := range map[string]string{
		`{{getv "/a"}}`:      `"/a" is missing`,
		`{{cgetv "/a"}}`:     `"cgetv" not defined`,
		`{{div 1 "0"}}`:      "division by zero",
		`{{mod 1.5 2}}`:      "expected an integer",
		`{{add "x" 1}}`:      "invalid syntax",
		`{{map "a"}}`:        "expected a string key followed by a value",
		`{{filter "a" "a"}}`: "expected a list",
		`{{seq -9223372036854775807 9223372036854775807}}`:    "more than 1000000",
		`{{range seq 1 100}}{{printf "%1000000s" ""}}{{end}}`: "larger than 64 MiB",
	} {
		if got, err := Render("t", text, store, FileChecks{}); got != nil || err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%s gives %v; want %q", text, err, part)
		}
	}
}
