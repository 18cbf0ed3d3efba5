package command

import (
	"os"
	"strings"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

func TestTheTimeLimitKillsTheProcessGroup(t *testing.T) {
	err := (Command{Line: "sleep 600 & echo $!; wait", Limit: time.Second}).Run(t.Context())
	if err == nil || !strings.HasPrefix(err.Error(), "killed after 1s: ") {
		t.Fatal(err)
	}
	child := strings.TrimPrefix(err.Error(), "killed after 1s: ")
	fakenode.Until(t, "the end of the child", func() bool {
		stat, err := os.ReadFile("/proc/" + child + "/stat")
		return err != nil || strings.Contains(string(stat), ") Z ")
	})
}

func TestADaemonOutlivesItsCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	const daemon = "(for i in $(seq 2000); do test -e go && break; sleep 0.01; done; echo alive && touch done) &"
	if err := (Command{Line: daemon, Limit: time.Minute}).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("go", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	fakenode.Until(t, "the daemon", func() bool {
		_, err := os.Stat("done")
		return err == nil
	})
}

func TestKeepsOnlyTheStartOfTheOutput(t *testing.T) {
	err := (Command{Line: "seq 100000; exit 3", Limit: time.Minute}).Run(t.Context())
	if err == nil || !strings.HasPrefix(err.Error(), "exit status 3: 1\n2\n") || len(err.Error()) > maxOutputBytes+20 {
		t.Fatalf("%.100v", err)
	}
}
