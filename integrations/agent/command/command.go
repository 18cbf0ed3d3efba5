// Package command runs the shell commands of resources.
package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"syscall"
	"time"
)

// NoLimit is a Command.Limit that is never reached. It is 68 years, so that the seconds for `sleep` fit into 32 bits.
const NoLimit = math.MaxInt32 * time.Second

const (
	maxOutputBytes = 8 << 10
	// How long to keep reading the output after the command has ended. A daemon that it has started may keep the pipe open for
	// ever.
	outputGrace = 200 * time.Millisecond
	// If a signal is sent to both the agent and its command, the agent may notice it this much later.
	signalGrace = time.Second
	// A command that the agent leaves running gets at least this much more time, or Command.Limit if that is shorter. A
	// service manager needs the time to start the next agent.
	exitGrace = 10 * time.Second
)

// Each command runs under two shell scripts, the runner and the watchdog, so that it can finish without the agent.
//
// The runner waits until the watchdog is ready, runs the command, and removes the markers if it succeeds. The command runs in a
// subshell, where $PPID is still the agent. Descriptor 3 leads to the watchdog, and 4 is the lock; the subshell closes both, so
// that no daemon inherits them. The command is passed in a variable, because a `pkill -f` in it would match an argument of
// these shells.
const runner = `read -r _ <&3 || exit
(exec 3>&- 4>&-; eval "set --; unset METAD_COMMAND; $METAD_COMMAND") || exit
[ $# = 0 ] || rm -f -- "$@" || true`

// The watchdog shares the runner's process group, and waits until the agent is gone. It then drains the command's
// output, and kills the group unless the runner ends in time. An agent that stops in an orderly way first sends it the
// remaining seconds. Otherwise the watchdog waits for $1 seconds, the whole time limit. Its descriptors are:
//   - 0: a pipe from the agent. It carries the remaining seconds, and closes when the agent exits.
//   - 1 and 2: /dev/null.
//   - 3: a socket to the runner. The watchdog writes a line when it is ready, and reads EOF when the runner ends.
//   - 4: the read end of the command's output.
const watchdog = `echo >&3
read -r left || left=$1
cat /dev/fd/4 3>&- &
sleep "$left" & timer=$!
(read -r _ <&3; kill $timer) &
wait $timer && kill -9 0`

var (
	// ErrTimeLimit means that the command's process group was killed at the time limit.
	ErrTimeLimit = errors.New("killed")
	// ErrLeftRunning means that the command continues without the agent. It is killed at its time limit, or somewhat
	// later if little time is left; see exitGrace.
	ErrLeftRunning = errors.New("still running")
	// ErrStopped means that the stop of the agent has also ended the command.
	ErrStopped = errors.New("the command was terminated because the agent stopped")
)

// Command is a line for /bin/sh.
type Command struct {
	Line  string
	Limit time.Duration
	// How long a stopping agent waits for the command, at most until Limit. It then leaves the command running, because the
	// command may itself be waiting for the agent to exit. If zero, the agent waits until the command ends or is killed at
	// Limit.
	StopWait time.Duration
	// Stays open until the command ends, even if the agent ends first. It may be nil.
	Lock *os.File
	// Files to remove after a success, even if the agent ends first.
	Markers []string
}

// Run returns nil if the command has succeeded. The end of the context means that the agent stops; see StopWait.
func (c Command) Run(ctx context.Context) error {
	var output [2]int
	if err := syscall.Pipe2(output[:], syscall.O_CLOEXEC); err != nil {
		return err
	}
	// os.File supports deadlines only on a non-blocking descriptor.
	_ = syscall.SetNonblock(output[0], true)
	reader := os.NewFile(uintptr(output[0]), "output")
	defer reader.Close()
	running, err := c.start(output)
	syscall.Close(output[1])
	if err != nil {
		return err
	}
	defer running.toWatchdog.Close()
	var kept firstBytes
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(&kept, reader)
		copied <- err
	}()
	if err = c.wait(ctx, running); errors.Is(err, ErrLeftRunning) {
		return err
	}
	running.watchdog.kill()
	_ = reader.SetReadDeadline(time.Now().Add(outputGrace))
	if <-copied != nil {
		discard(output[0])
	}
	if text := bytes.TrimSpace(kept); err != nil && len(text) > 0 {
		return fmt.Errorf("%w: %s", err, text)
	}
	return err
}

type processes struct {
	runner, watchdog *child
	toWatchdog       *os.File
}

func (c Command) start(output [2]int) (p processes, err error) {
	link, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return p, err
	}
	// If the watchdog fails to start, closing this socket makes the runner exit before it runs the command.
	defer syscall.Close(link[0])
	defer syscall.Close(link[1])
	lock := null
	if c.Lock != nil {
		lock = int(c.Lock.Fd())
	}
	args, variables := append([]string{shell}, c.Markers...), []string{"METAD_COMMAND=" + c.Line}
	if p.runner, err = spawn(runner, args, variables, 0, null, output[1], output[1], link[0], lock); err != nil {
		return p, err
	}
	fromAgent, toWatchdog, err := os.Pipe()
	if err != nil {
		return p, err
	}
	defer fromAgent.Close()
	p.toWatchdog = toWatchdog
	p.watchdog, err = spawn(watchdog, []string{shell, seconds(c.Limit)}, nil, p.runner.pid, int(fromAgent.Fd()), null, null, link[1], output[0])
	if err != nil {
		toWatchdog.Close()
	}
	return p, err
}

func (c Command) wait(ctx context.Context, p processes) error {
	deadline := time.Now().Add(c.Limit)
	limit, stop := time.After(c.Limit), ctx.Done()
	var detach <-chan time.Time
	for {
		select {
		case <-p.runner.ended:
			return outcome(ctx, p.runner.status)
		case <-limit:
			_ = syscall.Kill(-p.runner.pid, syscall.SIGKILL)
			<-p.runner.ended
			return fmt.Errorf("%w after %s", ErrTimeLimit, c.Limit)
		case <-stop:
			stop = nil
			if c.StopWait > 0 {
				limit, detach = nil, time.After(min(c.StopWait, time.Until(deadline)))
			}
		case <-detach:
			// As process 1, the agent can't leave the command running: all processes end with it.
			if os.Getpid() == 1 {
				_ = syscall.Kill(-p.runner.pid, syscall.SIGKILL)
				<-p.runner.ended
				return ErrStopped
			}
			fmt.Fprintln(p.toWatchdog, seconds(max(time.Until(deadline), min(exitGrace, c.Limit))))
			return ErrLeftRunning
		}
	}
}

func outcome(ctx context.Context, status syscall.WaitStatus) error {
	if status.ExitStatus() == 0 {
		return nil
	}
	// The signal may be the one that stops the agent, so wait briefly for that. If it has killed only the command, the runner
	// reports it as the exit status 128+SIGTERM.
	if status.Signaled() || status.ExitStatus() == 128+int(syscall.SIGTERM) {
		select {
		case <-ctx.Done():
		case <-time.After(signalGrace):
		}
		if ctx.Err() != nil {
			return ErrStopped
		}
	}
	if status.Signaled() {
		return fmt.Errorf("signal: %s", status.Signal())
	}
	return fmt.Errorf("exit status %d", status.ExitStatus())
}

// seconds rounds up, because not every `sleep` takes a fraction.
func seconds(duration time.Duration) string {
	return strconv.Itoa(int(math.Ceil(max(duration, 0).Seconds())))
}

// discard starts a `cat` that drains the output of a daemon, also after the agent has exited. Otherwise the daemon would die
// of SIGPIPE.
func discard(output int) {
	_ = syscall.SetNonblock(output, false)
	_, _ = spawn("exec cat", nil, nil, 0, output, null, null)
}

// firstBytes keeps the start of an output, and drops the rest.
type firstBytes []byte

func (f *firstBytes) Write(part []byte) (int, error) {
	*f = append(*f, part[:min(len(part), maxOutputBytes-len(*f))]...)
	return len(part), nil
}
