package main

import (
	"bytes"
	"encoding/pem"
	"io"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"metad/integrations/internal/fakenode"
)

const resource = "[template]\nkeys=['/self']\n"

// runOnce runs the program in a new folder, with a sound resource for the file "out" and with further files.
func runOnce(t *testing.T, node string, files map[string]string, args ...string) (code int, log string) {
	t.Chdir(t.TempDir())
	folder := fstest.MapFS{"confd.toml": {}, "conf.d/a.toml": {Data: []byte(resource + "dest='out'")}}
	for name, content := range files {
		folder[name] = &fstest.MapFile{Data: []byte(content)}
	}
	if err := os.CopyFS(".", folder); err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	common := []string{"-node", node, "-once", "-retry-for=0s", "-confdir=.", "-state-dir=state", "-config-file=confd.toml"}
	code, err := run(t.Context(), nil, append(common, args...), io.Discard, &stderr)
	if err != nil {
		stderr.WriteString(err.Error())
	}
	return code, stderr.String()
}

func startNode(t *testing.T) *fakenode.Node {
	return fakenode.Start(t, fakenode.State{Version: 1, Root: `{"self":"a\nlevel=FORGED"}`})
}

func TestNamesAMistakeBeforeAnyRequest(t *testing.T) {
	for part, c := range map[string]struct {
		files map[string]string
		args  []string
	}{
		`backend "etcd"`:     {args: []string{"-backend", "etcd"}},
		"-srv-domain":        {args: []string{"-srv-domain", "example.test"}},
		"interval: 0":        {args: []string{"-once=false", "-interval", "0"}},
		`argument "watch"`:   {args: []string{"watch"}},
		"is not valid":       {args: []string{"-node", "ftp://127.0.0.1"}},
		"none.toml":          {args: []string{"-config-file", "none.toml"}},
		"setting auth_token": {files: map[string]string{"confd.toml": "auth_token='x'"}},
		`"cgetv" not`:        {files: map[string]string{"conf.d/z/z.toml": resource + "dest='z'\nsrc='z'", "templates/z": `{{cgetv "/"}}`}},
		`"getv" not`:         {files: map[string]string{"conf.d/z.toml": resource + "dest='z'\ncheck_cmd='{{getv \"/\"}}'"}},
		"no such file":       {files: map[string]string{"conf.d/z.toml": resource + "dest='z'\nsrc='z'"}},
		"needs dest":         {files: map[string]string{"conf.d/z.toml": resource}},
		"0 keys and no src":  {files: map[string]string{"conf.d/z.toml": "[template]\ndest='z'"}},
		`mode: "rw"`:         {files: map[string]string{"conf.d/z.toml": resource + "dest='z'\nmode='rw'"}},
		"larger than 4 MiB":  {files: map[string]string{"conf.d/z.toml": strings.Repeat("#", 5<<20)}},
	} {
		t.Run(part, func(t *testing.T) {
			node := startNode(t)
			code, log := runOnce(t, node.URL, c.files, c.args...)
			if code != exitBadConfig || !strings.Contains(log, part) || len(node.Requests()) > 0 {
				t.Fatalf("exit code %d after %v: %s", code, node.Requests(), log)
			}
		})
	}
}

func TestMetadataForgesNoLineOfTheLog(t *testing.T) {
	files := map[string]string{"conf.d/z.toml": resource + "dest='z'\ndesc='x'\ncheck_cmd='cat {{.src}}; false'"}
	code, log := runOnce(t, startNode(t).URL, files)
	if code != exitFailure || !strings.Contains(log, `a\nlevel=FORGED`) || !strings.Contains(log, "setting=template.desc") {
		t.Fatalf("exit code %d: %s", code, log)
	}
}

func TestTrustsOnlyAKnownCA(t *testing.T) {
	server := httptest.NewTLSServer(startNode(t))
	defer server.Close()
	files := map[string]string{"ca": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))}
	if code, log := runOnce(t, server.URL, files); code != exitFailure {
		t.Fatalf("exit code %d: %s", code, log)
	}
	if code, log := runOnce(t, server.URL, files, "-client-ca-keys", "ca"); code != 0 {
		t.Fatalf("exit code %d: %s", code, log)
	}
}
