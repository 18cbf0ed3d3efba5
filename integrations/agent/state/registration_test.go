package state

import (
	"os"
	"testing"
)

func TestACloneDoesNotInheritTheRegistration(t *testing.T) {
	t.Chdir(t.TempDir())
	real := identityFiles
	t.Cleanup(func() { identityFiles = real })
	identityFiles = []string{"machine-id", "uuid"}
	machine := func(id, uuid string) *Registration {
		if os.WriteFile("machine-id", []byte(id), 0o600) != nil || os.WriteFile("uuid", []byte(uuid), 0o600) != nil {
			t.Fatal("cannot write the identity")
		}
		return NewRegistration("state")
	}
	if err := machine("a", "1").Save(); err != nil || !machine("a", "1").Exists() {
		t.Fatal("a restart has forgotten it", err)
	}
	if machine("b", "1").Exists() || machine("a", "2").Exists() {
		t.Fatal("a clone has inherited it")
	}
}

func TestAnIncompleteFileKeepsTheRegistrationAndIsRepaired(t *testing.T) {
	r := NewRegistration(t.TempDir())
	for _, content := range []string{"", r.machine[:10], "\x00\x00"} {
		if err := os.WriteFile(r.File, []byte(content), 0o600); err != nil || !r.Exists() || r.Save() != nil {
			t.Fatalf("%q: %v", content, err)
		}
		if saved, _ := os.ReadFile(r.File); string(saved) != r.machine {
			t.Errorf("%q was replaced by %q", content, saved)
		}
	}
}

func TestAnUnreadableFileKeepsTheRegistration(t *testing.T) {
	r := NewRegistration(t.TempDir())
	if r.Exists() || os.Mkdir(r.File, 0o700) != nil || !r.Exists() {
		t.Fail()
	}
}

func TestWithoutAFolderTheRegistrationLastsUntilTheEnd(t *testing.T) {
	r := NewRegistration(os.DevNull)
	if r.Exists() || r.Save() == nil || !r.Exists() || r.Save() != nil {
		t.Fail()
	}
}
