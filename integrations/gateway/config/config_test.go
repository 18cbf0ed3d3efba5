package config

import (
	"reflect"
	"strings"
	"testing"
)

const head = "name: hv1\nnodes: [https://10.0.0.1:9611]\nkey: |\n  first\n  second\n"

func TestAFileSurvivesBeingWrittenAgain(t *testing.T) {
	c, err := Parse([]byte(head + `networks: [{network: "10", bridge: br0}, {network: "no", bridge: br0, vlan: 20}, {network: red}]`))
	if err != nil {
		t.Fatal(err)
	}
	want := []Network{{"10", "br0", 0}, {"no", "br0", 20}, {"red", "", 0}}
	if !reflect.DeepEqual(c.Networks, want) || c.Key != "first\nsecond\n" {
		t.Fatalf("got %+v", c)
	}
	text, _ := c.Marshal()
	if again, err := Parse(text); err != nil || !reflect.DeepEqual(again, c) {
		t.Fatalf("got %+v, %v from\n%s", again, err, text)
	}
}

func TestMistakesAreNamed(t *testing.T) {
	for rest, want := range map[string]string{
		"":                            "the file has no networks",
		"managed_bridges: ['br?']":    `managed_bridges: "br?" is neither`,
		"managed_bridges: br0":        "line 6: expected a list",
		"managed_bridges: ['br0:20']": `managed_bridges: "br0:20" is neither`,
		"managed_bridges: [" + strings.Repeat("a,", 17) + "]": "at most 16",
		"networks: lan":                                                     "line 6: expected a list",
		"networks: [{network: lan}]\nname: hv2":                             "line 7: this field is set twice",
		"networks: [{network: lan}]\n---\nname: hv2":                        "a second YAML document",
		"networks: [{network: lan}]\nmetrics_listen: ':96120'":              `metrics_listen: ":96120"`,
		"networks: [{network: lan, bridge: br0, vlan_id: 20}]":              "line 6: unknown field; a network has only the fields",
		"networks: [{network: lan, bridge: br0, vlan: 4095}]":               "vlan 4095 of the network lan",
		"networks: [{network: 'a@b'}]":                                      `"a@b" is not a valid network name`,
		"networks: [{network: lan, bridge: 'br0:20'}]":                      `"br0:20" is not a valid bridge name`,
		"networks: [{network: a, bridge: br0}, {network: b, bridge: br0}]":  "br0 is listed twice, for the networks a and b",
		"networks: [{network: lan}]\nmetrics_listen: 9612":                  `metrics_listen: "9612"`,
		"networks: [{network: lan}]\n#" + strings.Repeat("x", maxFileBytes): "larger than",
	} {
		if _, err := Parse([]byte(head + rest)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestOnlyTheStarIsSpecialInAPattern(t *testing.T) {
	c, err := Parse([]byte(head + `managed_bridges: [vmbr1, 'tn-*', 'a.b+', '*x*y']`))
	if err != nil {
		t.Fatal(err)
	}
	for bridge, want := range map[string]bool{"vmbr1": true, "vmbr10": false, "tn-": true, "tn-red": true, "atn-red": false,
		"a.b+": true, "acb": false, "xyxy": true, "xyx": false, "": false} {
		if c.ManagedBridges.Match(bridge) != want {
			t.Errorf("%q: want %t", bridge, want)
		}
	}
}

func TestAFileFromAnotherEditorIsRead(t *testing.T) {
	text := "\ufeff---\n" + head + "networks: [{network: lan}]\n---\n"
	if c, err := Parse([]byte(strings.ReplaceAll(text, "\n", "\r\n"))); err != nil || c.Key != "first\nsecond\n" {
		t.Fatalf("got %+v, %v", c, err)
	}
}

func TestAWrongFileIsNotQuoted(t *testing.T) {
	for _, text := range []string{"s3cret", "s3cret: 1", "*s3cret", "nodes: s3cret", "[s3cret]: 1", "name: !!int s3cret",
		"networks: [{s3cret: 1}]", "networks: [{vlan: s3cret}]", "name: 's3cret", "name: a\n---\n*s3cret"} {
		if _, err := Parse([]byte(text)); err == nil || strings.Contains(err.Error(), "s3c") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func TestANewListKeepsTheRestOfTheText(t *testing.T) {
	const head, tail = "# Ours.\nnodes: [a]\n", "# The LAN.\nnetworks:\n- network: lan\nkey: |\n  prefer: no\n"
	const line = "prefer:\n- https://[::1]:9611\n- c\n"
	urls := []string{"https://[::1]:9611", "c"}
	for _, c := range []struct {
		old  string
		urls []string
		// Empty: the text is written again.
		want string
	}{
		{head + tail, urls, head + tail + line},
		{head + tail, nil, head + tail},
		{head + "prefer: [b]\n" + tail, urls, head + line + tail},
		{head + "prefer:\n- b\n- c\n" + tail, urls, head + line + tail},
		{head + "prefer: [\n  b,\n]\n" + tail, nil, head + tail},
		{head + "prefer:\n- b\n# Later.\n- c\n" + tail, nil, ""},
		{head + tail + "prefer: [b]", urls, ""},
		{`{"nodes": ["a"], "networks": [{"network": "lan"}], "key": "k"}`, urls, ""},
	} {
		file, err := Parse([]byte(c.old))
		if err != nil {
			t.Fatal(err)
		}
		if file.Prefer = c.urls; c.want == "" {
			anew, _ := file.Marshal()
			c.want = string(anew)
		}
		if text, err := file.TextWith([]byte(c.old), "prefer", c.urls); err != nil || string(text) != c.want {
			t.Errorf("%q: got %q, %v", c.old, text, err)
		}
	}
}
