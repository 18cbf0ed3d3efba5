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

func TestWithoutAFolderTheRegistrationLastsUntilTheEnd(t *testing.T) {
	r := NewRegistration(os.DevNull)
	if r.Exists() || r.Save() == nil || !r.Exists() || r.Save() != nil {
		t.Fail()
	}
}
