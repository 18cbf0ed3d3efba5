package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"metad/integrations/internal/fakenode"
)

// With this variable, the test program is the agent.
const asAgent = "TEST_AS_AGENT"

func TestMain(m *testing.M) {
	if os.Getenv(asAgent) != "" {
		main()
	}
	os.Exit(m.Run())
}

// Waits until the test removes the file `closed`.
const gate = "touch reached; while test -e closed; do sleep 0.01; done"

// machine is a folder in which real processes of the agent run. Its script `agent` starts one.
type machine struct {
	*testing.T
	folder string
	node   *fakenode.Node
}

func valueAt(version uint64, value string) fakenode.State {
	return fakenode.State{Version: version, Access: "own", Root: fmt.Sprintf(`{"self":%q}`, value)}
}

func newMachine(t *testing.T) *machine {
	t.Parallel()
	m := &machine{t, t.TempDir(), fakenode.Start(t, valueAt(1, "1"))}
	program, err := os.Executable()
	m.must(err)
	m.must(os.Mkdir(m.path("conf.d"), 0o755))
	m.write("agent", fmt.Sprintf(`%s=1 exec '%s' -node %s -confdir . -state-dir state -config-file /dev/null "$@"`, asAgent, program, m.node.URL))
	m.write("closed", "")
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.folder, name) }

func (m *machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *machine) write(name, content string) {
	m.must(os.WriteFile(m.path(name), []byte(content), 0o644))
}

func (m *machine) read(name string) string {
	content, _ := os.ReadFile(m.path(name))
	return string(content)
}

func (m *machine) keep(dest, check, reload string) {
	m.write("conf.d/"+dest+".toml", fmt.Sprintf("%sdest = %q\ncheck_cmd = %q\nreload_cmd = %q", resource, dest, check, reload))
}

func (m *machine) start(words ...string) *exec.Cmd {
	process := exec.Command(words[0], words[1:]...)
	process.Dir, process.Stderr = m.folder, m.Output()
	m.must(process.Start())
	m.Cleanup(func() {
		_ = process.Process.Kill()
		_ = process.Wait()
	})
	return process
}

func (m *machine) agent(flags ...string) *exec.Cmd {
	return m.start(append([]string{"sh", "agent"}, flags...)...)
}

func (m *machine) open() { m.must(os.Remove(m.path("closed"))) }

func (m *machine) find(pattern string) []string {
	found, _ := filepath.Glob(m.path(pattern))
	return found
}

func (m *machine) untilFile(name string) {
	m.Helper()
	fakenode.Until(m.T, name, func() bool { return m.find(name) != nil })
}

func (m *machine) untilClaim(claim string) {
	m.Helper()
	fakenode.Until(m.T, claim, func() bool { return slices.Contains(m.node.Claims(), "/self "+claim) })
}

func (m *machine) expect(name, want string) {
	m.Helper()
	if got := m.read(name); got != want {
		m.Fatalf("%s has %q; want %q", name, got, want)
	}
}

// unshare returns the start of a command that runs as root of new namespaces.
func (m *machine) unshare(flags ...string) []string {
	words := append([]string{"unshare", "--map-root-user", "--kill-child"}, flags...)
	if output, err := exec.Command(words[0], append(words[1:], "true")...).CombinedOutput(); err != nil {
		m.Skipf("this system refuses new namespaces: %v %s", err, output)
	}
	return words
}

func TestAStopLetsACheckFinish(t *testing.T) {
	m := newMachine(t)
	m.keep("a", gate+"; echo >> checks", "echo >> reloads")
	agent := m.agent("-watch")
	m.untilFile("reached")
	m.must(agent.Process.Signal(syscall.SIGTERM))
	m.open()
	m.must(agent.Wait())
	m.must(m.agent("-once").Wait())
	m.expect("checks", "\n")
	m.expect("reloads", "\n")
}

func TestAReloadThatRestartsTheAgentRunsOnce(t *testing.T) {
	for name, reload := range map[string]string{
		"kill":    "kill $PPID",
		"kill -9": "kill -9 $PPID; sleep 0.1; echo it can still write",
		// Like systemctl, it waits for the end of the agent, and for the start of the next.
		"systemctl":                    "kill $PPID; : metad-agent; " + gate,
		"all processes of the service": ": metad-agent; kill $PPID 0",
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.keep("a", "", "echo >> restarts; "+reload)
			m.keep("b", "", "")
			_ = m.agent("-watch").Wait()
			m.expect("b", "1")
			m.node.Set(valueAt(2, "1"))
			m.must(os.Remove(m.path("b")))
			m.agent("-watch")
			m.untilFile("b")
			m.open()
			m.untilClaim("applied 2")
			m.expect("restarts", "\n")
		})
	}
}

func TestAReloadThatIsStoppedWithTheAgentRunsOnceMore(t *testing.T) {
	m := newMachine(t)
	m.keep("a", "", "echo >> reloads; kill $PPID 0")
	m.must(m.agent("-watch").Wait())
	m.must(m.agent("-watch").Wait())
	m.must(m.agent("-once").Wait())
	m.expect("reloads", "\n\n")
}

func TestAReloadThatRestartsTheAgentAndFailsIsClaimed(t *testing.T) {
	m := newMachine(t)
	m.keep("a", "", "test -e closed || exit 0; echo >> attempts; kill $PPID; sleep 0.1; false")
	// The loop restarts the agent, and ends it once the failure is claimed.
	for hasClaimed := false; !hasClaimed; {
		agent := m.agent("-watch")
		fakenode.Until(t, "the claim, or the end of the agent", func() bool {
			hasClaimed = slices.Contains(m.node.Claims(), "/self reload 1")
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", agent.Process.Pid))
			return hasClaimed || strings.Contains(string(status), ") Z ")
		})
		_ = agent.Process.Kill()
		_ = agent.Wait()
		if strings.Count(m.read("attempts"), "\n") > 10 {
			t.Fatal("the agent restarts for ever")
		}
	}
	m.open()
	m.must(m.agent("-once").Wait())
	m.untilClaim("applied 1")
}

func TestAReloadThatACrashCutsOffIsStillDue(t *testing.T) {
	for name, crash := range map[string]string{
		"of the machine": "kill -9 $PPID 0",
		// Without the time limit, the reload would keep its files locked for good.
		"of the agent, while the reload hangs": "kill -9 $PPID; sleep 600",
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.keep("a", "", crash)
			fakenode.Until(t, "the crash", func() bool {
				agent := m.agent("-once", "-command-timeout=1s")
				return agent.Wait() != nil && !agent.ProcessState.Exited()
			})
			m.keep("a", "", "echo >> reloads")
			m.must(m.agent("-once").Wait())
			m.expect("reloads", "\n")
		})
	}
}

func TestAReloadMayRunTheAgent(t *testing.T) {
	for _, state := range []string{"state", "other"} {
		t.Run(state, func(t *testing.T) {
			m := newMachine(t)
			m.keep("a", "", "echo >> reloads; rm b; env -i PATH=\"$PATH\" sh agent -once -state-dir "+state+" && cp b copy")
			m.keep("b", "", "")
			m.must(m.agent("-once").Wait())
			m.expect("reloads", "\n")
			m.expect("copy", "1")
			if claims := m.node.Claims(); len(claims) != 1 {
				t.Fatalf("claimed %q", claims)
			}
		})
	}
}

func TestAHangupDuringACheckReadsTheResourcesAgain(t *testing.T) {
	m := newMachine(t)
	m.keep("a", gate, "")
	agent := m.agent("-watch")
	m.untilFile("reached")
	m.keep("b", "", "")
	m.must(agent.Process.Signal(syscall.SIGHUP))
	m.open()
	m.untilFile("b")
	m.expect("a", "1")
}

func TestALogWithoutAReaderDoesNotEndTheAgent(t *testing.T) {
	m := newMachine(t)
	// Commands still get the signal.
	m.keep("a", "", "sh -c 'kill -PIPE $$'; echo $? > code")
	reader, writer, err := os.Pipe()
	m.must(err)
	defer writer.Close()
	m.must(reader.Close())
	agent := exec.Command("sh", "agent", "-once")
	agent.Dir, agent.Stderr = m.folder, writer
	m.must(agent.Run())
	m.expect("code", "141\n")
}

func TestNoStagedCopyOutlivesTheNextStart(t *testing.T) {
	m := newMachine(t)
	m.keep("secret", "kill -9 $PPID", "")
	if m.agent("-once").Wait() == nil || m.find(".secret*") == nil {
		t.Fatal("the crash has left no copy")
	}
	m.must(os.Remove(m.path("conf.d/secret.toml")))
	m.must(m.agent("-once").Wait())
	if left := append(m.find(".secret*"), m.find("state/staged*")...); left != nil {
		t.Fatal(left)
	}
}

func TestAMountPointOnAFullDiskKeepsItsContent(t *testing.T) {
	m := newMachine(t)
	m.keep("a", "", "cat a >> reloads")
	m.write("script", `mkdir disk; mount -t tmpfs -o size=64k tmpfs disk; printf old > disk/a; touch a; mount --bind disk/a a
		sh agent -once; echo $? > code; cp a after; `+gate+`; sh agent -once`)
	m.node.Set(valueAt(1, strings.Repeat("x", 200_000)))
	script := m.start(append(m.unshare("--mount"), "sh", "script")...)
	m.untilFile("reached")
	m.expect("code", "1\n")
	m.expect("after", "old")
	m.node.Set(valueAt(2, "longer"))
	m.open()
	m.must(script.Wait())
	m.expect("reloads", "longer")
}

func TestProcessOneLeavesNoZombies(t *testing.T) {
	m := newMachine(t)
	// A zombie still takes signals.
	m.keep("a", "", "(sleep 0.01 & echo $! > orphan); while kill -0 $(cat orphan); do sleep 0.01; done; test $PPID = 1")
	m.must(m.start(append(m.unshare("--pid"), "sh", "agent", "-once")...).Wait())
}

// Like `docker restart`, the reload waits for the end of process 1.
func TestAReloadThatRestartsProcessOneRunsOnce(t *testing.T) {
	m := newMachine(t)
	m.keep("a", "", "echo >> restarts; kill 1; : metad-agent; sleep 600")
	m.must(m.start(append(m.unshare("--pid"), "sh", "agent", "-watch", "-command-timeout=10m")...).Wait())
	m.keep("a", "", "echo >> restarts")
	m.must(m.agent("-once").Wait())
	m.expect("restarts", "\n")
}

// The agent can't tell this reload from an innocent one, until the service manager has lost its patience once.
func TestARestartThatEndsWithAKillDoesNotRepeatForEver(t *testing.T) {
	m := newMachine(t)
	m.keep("a", "", "test -e restarts || first=1; echo >> restarts; kill $PPID; "+
		`until test -s state/stops-*; do sleep 0.01; done; test -z "$first" || kill -9 $PPID 0; `+gate)
	if m.agent("-watch").Wait() == nil {
		t.Fatal("the agent was not killed")
	}
	m.must(m.agent("-watch", "-command-timeout=10m").Wait())
	m.open()
	m.must(m.agent("-once").Wait())
	m.expect("restarts", "\n\n")
}
