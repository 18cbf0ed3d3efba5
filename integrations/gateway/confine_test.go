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

	"metad/integrations/internal/durable"
)

// inChild reports whether this is the child process that runs the test. The confinement can't be undone, so it needs one.
func inChild(t *testing.T, namespaces uintptr) bool {
	if os.Getenv("TEST_OTHER_FOLDER") != "" {
		// This is the unit's NoNewPrivileges.
		if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0); errno != 0 {
			t.Skip("a build with cgo can't reach all threads")
		}
		return true
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION); errno != 0 {
		t.Skip("the kernel has no Landlock")
	}
	child := exec.Command(os.Args[0], "-test.v", "-test.run="+t.Name())
	child.Env = []string{"PATH=" + os.Getenv("PATH"), "TEST_OTHER_FOLDER=" + t.TempDir(), "RUNTIME_DIRECTORY=" + t.TempDir(), "STATE_DIRECTORY=" + t.TempDir()}
	child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: namespaces}
	switch output, err := child.CombinedOutput(); {
	case namespaces != 0 && errors.Is(err, fs.ErrPermission):
		t.Skip("a mount namespace needs root")
	case err != nil:
		t.Fatalf("%v\n%s", err, output)
	case strings.Contains(string(output), "--- SKIP"):
		t.Skipf("%s", output)
	}
	return false
}

func TestTheServiceWritesOnlyToItsFolders(t *testing.T) {
	if !inChild(t, 0) {
		return
	}
	other := os.Getenv("TEST_OTHER_FOLDER")
	run, old := os.Getenv("RUNTIME_DIRECTORY"), other+"/old"
	setupErr := os.WriteFile(old, nil, 0o600)
	confineService(run, slog.Default())
	if err := errors.Join(setupErr, durable.ReplaceFile(run+"/a/b", nil), durable.ReplaceFile(stateFile("a"), nil)); err != nil {
		t.Error(err)
	}
	expectReadOnly(t, other)
}

// Proxmox mounts /etc/pve after the service has started.
func TestTheServiceOnlyReadsALaterMount(t *testing.T) {
	if !inChild(t, unix.CLONE_NEWNS) {
		return
	}
	other := os.Getenv("TEST_OTHER_FOLDER")
	// This process starts before the confinement, and mounts when its input ends.
	mounter := exec.Command("sh", "-ec", `cat; mount -n -t tmpfs none "$0"; echo key > "$0/old"`, other)
	mounter.Stderr = os.Stderr
	input, err := mounter.StdinPipe()
	if err := errors.Join(err, mounter.Start()); err != nil {
		t.Fatal(err)
	}
	confineService(os.Getenv("RUNTIME_DIRECTORY"), slog.Default())
	if err := errors.Join(input.Close(), mounter.Wait()); err != nil {
		t.Fatal(err)
	}
	expectReadOnly(t, other)
}

// expectReadOnly takes a folder that has the file "old".
func expectReadOnly(t *testing.T, folder string) {
	old, created := folder+"/old", folder+"/new"
	if _, err := os.ReadFile(old); err != nil {
		t.Error(err)
	}
	for i, err := range []error{os.WriteFile(old, nil, 0), os.WriteFile(created, nil, 0), os.Mkdir(created, 0), os.Symlink(old, created), os.Rename(old, created), os.Remove(old)} {
		if !errors.Is(err, fs.ErrPermission) {
			t.Errorf("change %d: got %v", i, err)
		}
	}
}

func TestTheWarningGivesTheBootOptionOnlyIfLandlockIsTurnedOff(t *testing.T) {
	for err, hasOption := range map[error]bool{unix.EOPNOTSUPP: true, unix.ENOSYS: false, unix.EPERM: false} {
		if warning := landlockWarning(err); strings.Contains(warning, "lsm=landlock,") != hasOption {
			t.Errorf("%v: %s", err, warning)
		}
	}
}
