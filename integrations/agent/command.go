package agent

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

const (
	maxOutputBytes = 8 << 10
	// A daemon that a command starts may keep the output open for good.
	outputGrace = 200 * time.Millisecond
)

// runCommand runs a shell command. At the time limit, or when the context ends, it kills the command's process group.
func runCommand(ctx context.Context, command string, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("killed after %s", limit))
	defer cancel()
	reader, writer, err := os.Pipe()
	if err != nil {
		return err
	}
	defer reader.Close()
	var output firstBytes
	copied := make(chan error)
	go func() {
		_, err := io.Copy(&output, reader)
		copied <- err
	}()
	shell := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	shell.Stdout, shell.Stderr = writer, writer
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }
	err = shell.Run()
	writer.Close()
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	_ = reader.SetReadDeadline(time.Now().Add(outputGrace))
	if <-copied != nil {
		discard(reader)
	}
	if err == nil {
		return nil
	}
	if text := bytes.TrimSpace(output); len(text) > 0 {
		return fmt.Errorf("%w: %s", err, text)
	}
	return err
}

// discard gives the output of a daemon a reader that outlives the agent. Without one, the daemon would die of SIGPIPE.
func discard(output *os.File) {
	reader := exec.Command("/bin/sh", "-c", "exec cat")
	reader.Stdin, reader.SysProcAttr = output, &syscall.SysProcAttr{Setpgid: true}
	if reader.Start() == nil {
		go reader.Wait()
	}
}

// firstBytes keeps the start of an output, and drops the rest.
type firstBytes []byte

func (f *firstBytes) Write(part []byte) (int, error) {
	*f = append(*f, part[:min(len(part), maxOutputBytes-len(*f))]...)
	return len(part), nil
}
