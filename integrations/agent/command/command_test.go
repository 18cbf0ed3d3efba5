package command

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"metad/integrations/internal/fakenode"
)

func TestTheTimeLimitKillsTheProcessGroup(t *testing.T) {
	var child string
	// On a busy machine, the limit may come before the command has begun.
	for limit := 100 * time.Millisecond; child == ""; limit *= 2 {
		err := Command{Line: "sleep 600 & echo $!; wait", Limit: limit}.Run(t.Context())
		if !errors.Is(err, ErrTimeLimit) {
			t.Fatal(err)
		}
		_, child, _ = strings.Cut(err.Error(), "killed after "+limit.String()+": ")
	}
	fakenode.Until(t, "the end of the child", func() bool { return hasEnded(child) })
}

func hasEnded(pid string) bool {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err != nil || strings.Contains(string(stat), ") Z ")
}

func stopped() context.Context {
	ctx, stop := context.WithCancel(context.Background())
	stop()
	return ctx
}

func TestAStopWaitsForTheCommand(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Minute} {
		err := Command{Line: "sleep 0.05; exit 3", Limit: time.Hour, StopWait: wait}.Run(stopped())
		if err == nil || err.Error() != "exit status 3" {
			t.Fatal(err)
		}
	}
}

func TestACommandThatIsLeftRunningKeepsItsTimeLimit(t *testing.T) {
	t.Chdir(t.TempDir())
	var pid []byte
	// On a busy machine, the limit may come before the command has begun.
	for limit := time.Second; len(pid) == 0; limit *= 2 {
		err := Command{Line: "sleep 600 & echo $! > pid; wait", Limit: limit, StopWait: time.Minute}.Run(stopped())
		if !errors.Is(err, ErrLeftRunning) && !errors.Is(err, ErrTimeLimit) {
			t.Fatal(err)
		}
		pid, _ = os.ReadFile("pid")
	}
	fakenode.Until(t, "the end of the command", func() bool { return hasEnded(strings.TrimSpace(string(pid))) })
}

func TestACommandThatWaitsForTheStopDoesNotTimeOut(t *testing.T) {
	t.Chdir(t.TempDir())
	const line = "echo $$ > pid; until test -e stopped; do sleep 0.01; done; touch done"
	// After the stop, the command has the limit once more. A busy machine may need a longer one.
	for limit := 100 * time.Millisecond; ; limit *= 2 {
		_, _ = os.Remove("stopped"), os.Remove("pid")
		began := time.Now()
		err := Command{Line: line, Limit: limit, StopWait: time.Hour}.Run(stopped())
		if errors.Is(err, ErrTimeLimit) && limit < 10*time.Second {
			continue
		}
		if !errors.Is(err, ErrLeftRunning) || time.Since(began) < limit {
			t.Fatal(err, time.Since(began))
		}
		_ = os.WriteFile("stopped", nil, 0o644)
		if pid, _ := os.ReadFile("pid"); len(pid) > 0 {
			fakenode.Until(t, "the end of the command", func() bool { return hasEnded(strings.TrimSpace(string(pid))) })
		}
		if _, err := os.Stat("done"); err == nil {
			return
		}
	}
}

func TestTheCommandIsAnOrdinaryScript(t *testing.T) {
	const line = "# a comment\ntest $# = 0 && test -z \"$(cat)\" && ! test -e /dev/fd/3 && ! test -e /dev/fd/4 && exec true"
	if err := (Command{Line: line, Limit: time.Minute, Markers: []string{t.TempDir() + "/marker"}}).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestAPatternInTheCommandMatchesNeitherItsShellNorItsEnvironment(t *testing.T) {
	const line = `shell=$(cat /proc/$$/cmdline) && case "$shell $(env)" in *"my-"daemon*) exit 1; esac # my-daemon`
	if err := (Command{Line: line, Limit: time.Minute}).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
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
