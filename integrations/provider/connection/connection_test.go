package connection

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// No test sends a request.

const contexts = `
current: prod
contexts:
  prod: {endpoints: "http://prod:9611", token_file: /prod.token, ca: /prod.crt, insecure: true}
`

func fileWith(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func setVariables(t *testing.T, variables map[string]string) {
	t.Setenv("METADCTL_CONFIG", fileWith(t, contexts))
	for _, name := range []string{"ENDPOINTS", "TOKEN_FILE", "CA", "CERT", "KEY", "INSECURE", "CONTEXT"} {
		t.Setenv("METADCTL_"+name, variables[name])
	}
}

func TestPrecedence(t *testing.T) {
	prod := Settings{Context: "prod", Endpoints: "http://prod:9611", TokenFile: "/prod.token", CA: "/prod.crt", Insecure: new(true)}
	for name, c := range map[string]struct {
		given     Settings
		variables map[string]string
		want      Settings
	}{
		"a variable names the context":        {Settings{}, map[string]string{"CONTEXT": "prod"}, prod},
		"the block's context beats variables": {Settings{Context: "prod"}, map[string]string{"ENDPOINTS": "other", "CA": "/other"}, prod},
		"other endpoints are not insecure": {
			Settings{}, map[string]string{"CONTEXT": "prod", "ENDPOINTS": "other"},
			Settings{Context: "prod", Endpoints: "other", TokenFile: "/prod.token", CA: "/prod.crt"},
		},
		"a credential replaces the other whole": {
			Settings{Endpoints: "own", Token: "t"}, map[string]string{"ENDPOINTS": "other", "CERT": "c", "KEY": "k", "INSECURE": "false"},
			Settings{Endpoints: "own", Token: "t", Insecure: new(false)},
		},
	} {
		setVariables(t, c.variables)
		if got, err := complete(c.given); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	const secret, local = "0123456789abcdef", "127.0.0.1:1"
	setVariables(t, nil)
	for want, given := range map[string]Settings{
		"no cluster is configured":      {},
		`no context "test", only`:       {Context: "test"},
		"would be sent unencrypted":     {Endpoints: "https://a.invalid, b.invalid:9611", Token: secret},
		"expected HOST:PORT":            {Endpoints: local + ","},
		"can't have a user":             {Endpoints: "http://ann:" + secret + "@" + local},
		"set only one":                  {Endpoints: local, Token: secret, TokenFile: "f"},
		"token_file: cannot read":       {Endpoints: local, TokenFile: secret},
		"expected a token":              {Endpoints: local, Token: secret + " " + secret},
		"larger than 1 MiB":             {Endpoints: local, TokenFile: fileWith(t, strings.Repeat("a", maxFileBytes+1))},
		"has no certificate":            {Endpoints: local, CA: fileWith(t, secret)},
		"a certificate needs TLS":       {Endpoints: local, Cert: "c", Key: "k"},
		"set both":                      {Endpoints: local, Key: secret},
		"expected the names of two PEM": {Endpoints: "https://" + local, Cert: secret, Key: secret},
	} {
		if _, err := Open(given); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestTheFirstTokenOfAFileCounts(t *testing.T) {
	for _, text := range []string{"new", "new\nold\n", "\ufeff\r\n new \r\nold\r\n"} {
		if token, err := (Settings{TokenFile: fileWith(t, text)}).token(); token != "new" || err != nil {
			t.Errorf("%q: %q, %v", text, token, err)
		}
	}
}
