package gateway

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/background"
)

// The confinement can't be undone, so the test runs itself in a child process.
func TestTheServiceWritesOnlyToItsFolders(t *testing.T) {
	other := os.Getenv("TEST_OTHER_FOLDER")
	if other == "" {
		if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION); errno != 0 {
			t.Skip("the kernel has no Landlock")
		}
		child := exec.Command(os.Args[0], "-test.v", "-test.run="+t.Name())
		child.Env = []string{"TEST_OTHER_FOLDER=" + t.TempDir(), "RUNTIME_DIRECTORY=" + t.TempDir(), "STATE_DIRECTORY=" + t.TempDir()}
		if output, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		} else if strings.Contains(string(output), "--- SKIP") {
			t.Skipf("%s", output)
		}
		return
	}
	// This is the unit's NoNewPrivileges.
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0); errno != 0 {
		t.Skip("a build with cgo can't reach all threads")
	}
	run, old := os.Getenv("RUNTIME_DIRECTORY"), other+"/old"
	setupErr := os.WriteFile(old, nil, 0o600)
	confineService(run, slog.Default())
	_, readErr := os.ReadFile(old)
	if err := errors.Join(setupErr, readErr, background.ReplaceFile(run+"/a/b", nil), background.ReplaceFile(stateFile("a"), nil)); err != nil {
		t.Error(err)
	}
	for i, err := range []error{os.WriteFile(old, nil, 0), os.WriteFile(other+"/new", nil, 0), os.Mkdir(other+"/folder", 0), os.Remove(old)} {
		if !errors.Is(err, fs.ErrPermission) {
			t.Errorf("change %d: got %v", i, err)
		}
	}
}
