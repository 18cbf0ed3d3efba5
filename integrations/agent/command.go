package agent

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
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
	var output firstBytes
	drained := make(chan struct{})
	// The pipe outlives the command, or such a daemon would die of SIGPIPE.
	go func() {
		defer close(drained)
		defer reader.Close()
		_, _ = io.Copy(&output, reader)
	}()
	shell := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	shell.Stdout, shell.Stderr = writer, writer
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }
	err = shell.Run()
	writer.Close()
	if err == nil {
		return nil
	}
	err = cmp.Or(context.Cause(ctx), err)
	select {
	case <-drained:
	case <-time.After(outputGrace):
	}
	if text := output.String(); text != "" {
		return fmt.Errorf("%w: %s", err, text)
	}
	return err
}

// firstBytes keeps the start of an output, and drops the rest.
type firstBytes struct {
	mutex sync.Mutex
	kept  []byte
}

func (f *firstBytes) Write(part []byte) (int, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.kept = append(f.kept, part[:min(len(part), maxOutputBytes-len(f.kept))]...)
	return len(part), nil
}

func (f *firstBytes) String() string {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return string(bytes.TrimSpace(f.kept))
}
