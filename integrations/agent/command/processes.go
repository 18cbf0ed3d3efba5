package command

import (
	"bytes"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// This file starts and reaps child processes.

const (
	shell = "/bin/sh"
	// Pass this to spawn in place of a descriptor, for /dev/null.
	null = -1
)

type child struct {
	pid int
	// Closed once the status is set.
	ended  chan struct{}
	status syscall.WaitStatus
}

// One goroutine reaps all children. The agent does not use os/exec: as process 1 it must also reap orphans, and waiting for
// any child would steal the exit statuses that os/exec waits for.
var children = struct {
	sync.Mutex
	byPID map[int]*child
}{byPID: map[int]*child{}}

// StartReaper makes the agent wait for its children. Process 1 calls it at its start, because it may get orphans at any time.
var StartReaper = sync.OnceFunc(func() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGCHLD)
	go func() {
		for {
			reap()
			<-signals
		}
	}()
})

func reap() {
	children.Lock()
	defer children.Unlock()
	for pid, c := range children.byPID {
		if ended, _ := syscall.Wait4(pid, &c.status, syscall.WNOHANG, nil); ended == pid {
			c.end()
		}
	}
	for os.Getpid() == 1 {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if pid <= 0 {
			return
		}
		if c := children.byPID[pid]; c != nil {
			c.status = status
			c.end()
		}
	}
}

func (c *child) end() {
	delete(children.byPID, c.pid)
	close(c.ended)
}

// kill returns when the process has ended.
func (c *child) kill() {
	children.Lock()
	// Once the child is reaped, its pid may belong to another process.
	if children.byPID[c.pid] == c {
		_ = syscall.Kill(c.pid, syscall.SIGKILL)
	}
	children.Unlock()
	<-c.ended
}

// spawn starts a script in a process group; 0 creates a new one. The script gets the descriptors as 0, 1, 2 and so on.
func spawn(script string, args, variables []string, group int, descriptors ...int) (*child, error) {
	StartReaper()
	nothing, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer nothing.Close()
	attributes := syscall.ProcAttr{Env: append(os.Environ(), variables...), Sys: &syscall.SysProcAttr{Setpgid: true, Pgid: group}}
	for _, descriptor := range descriptors {
		if descriptor == null {
			descriptor = int(nothing.Fd())
		}
		attributes.Files = append(attributes.Files, uintptr(descriptor))
	}
	children.Lock()
	defer children.Unlock()
	pid, err := syscall.ForkExec(shell, append([]string{shell, "-c", script}, args...), &attributes)
	if err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", shell, err)
	}
	children.byPID[pid] = &child{pid: pid, ended: make(chan struct{})}
	return children.byPID[pid], nil
}

// IsNested tells whether this process was started by a running command of another agent. It looks at the parent processes,
// because an environment variable would be lost through sudo, and would wrongly stay in a daemon.
func IsNested() bool {
	for pid := os.Getppid(); pid > 1; pid = parentOf(pid) {
		if line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); bytes.Contains(line, []byte(runner)) {
			return true
		}
	}
	return false
}

// parentOf returns 0 if the process is unknown.
func parentOf(pid int) (parent int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := bytes.Cut(status, []byte("\nPPid:"))
	_, _ = fmt.Sscan(string(rest), &parent)
	return parent
}
