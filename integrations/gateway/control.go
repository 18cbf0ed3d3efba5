package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"metad/integrations/gateway/background"
)

// Commands such as `status` talk HTTP to the service, over a socket in the run folder that only root can open. The service
// also listens on an abstract socket of the same name, which works even if that folder hangs. An abstract socket has no file
// permissions, so each side checks that its peer is root.
const (
	controlSocket  = "control.sock"
	controlTimeout = 30 * time.Second
)

// ErrNotRunning means that no service listens on the control socket, or that the service has responded with a status
// other than 200. It does that while it stops, and for a new file that needs a restart.
var ErrNotRunning = errors.New("the gateway is not running; see `systemctl status metad-gateway`")

// listen starts the servers for the commands and for the metrics.
func (g *gateway) listen(ctx context.Context) (stop func(), err error) {
	path := filepath.Join(g.Folders.Run, controlSocket)
	commands := http.NewServeMux()
	commands.HandleFunc("GET /status", func(w http.ResponseWriter, r *http.Request) { g.handleStatus(w, r, false) })
	commands.HandleFunc("POST /sync", func(w http.ResponseWriter, r *http.Request) { g.handleStatus(w, r, true) })
	commands.HandleFunc("POST /move", g.handleMove)
	commands.HandleFunc("PUT /config", g.handleNodeLists)
	var inFolder background.Task[error]
	ctx, stopCommands := context.WithCancel(ctx)
	inFolder.Run(g.discovery.FolderTimeout, func(error) error { return serveInFolder(ctx, path, commands) })
	if inFolder.Last != nil {
		stopCommands()
		return nil, inFolder.Last
	}
	// Any local user can bind the abstract name first. The commands then use the socket in the folder.
	if listener, err := net.Listen("unix", "@"+path); err == nil {
		context.AfterFunc(ctx, serveHTTP(ctx, rootListener{listener}, commands))
	}
	if g.config.MetricsListen == "" {
		return stopCommands, nil
	}
	listener, err := (&net.ListenConfig{Control: setFreebind}).Listen(ctx, "tcp", g.config.MetricsListen)
	if err != nil {
		stopCommands()
		return nil, fmt.Errorf("metrics_listen: %w", err)
	}
	metrics := http.NewServeMux()
	metrics.HandleFunc("GET /metrics", g.handleMetrics)
	stopMetrics := serveHTTP(ctx, listener, metrics)
	return func() { stopCommands(); stopMetrics() }, nil
}

func serveInFolder(ctx context.Context, path string, handler http.Handler) error {
	// Only one gateway can own the wires' nftables table, and this process does. So an existing socket is a dead gateway's.
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.RemoveAll(path)); err != nil {
		return err
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err == nil {
		listener.SetUnlinkOnClose(false)
		context.AfterFunc(ctx, serveHTTP(ctx, listener, handler))
	}
	return err
}

// rootListener accepts only the connections of root.
type rootListener struct{ net.Listener }

func (l rootListener) Accept() (net.Conn, error) {
	for {
		if conn, err := l.Listener.Accept(); err != nil || keepIfRoot(conn) {
			return conn, err
		}
	}
}

// keepIfRoot closes the connection unless its peer is root.
func keepIfRoot(conn net.Conn) (isRoot bool) {
	if socket, err := conn.(*net.UnixConn).SyscallConn(); err == nil {
		socket.Control(func(fd uintptr) {
			peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
			isRoot = err == nil && peer.Uid == 0
		})
	}
	if !isRoot {
		conn.Close()
	}
	return isRoot
}

// setFreebind lets the gateway start before the machine has its addresses.
func setFreebind(_, _ string, socket syscall.RawConn) (err error) {
	controlErr := socket.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_FREEBIND, 1) })
	return errors.Join(controlErr, err)
}

func serveHTTP(ctx context.Context, listener net.Listener, handler http.Handler) (stop func()) {
	server := &http.Server{Handler: handler, ReadTimeout: controlTimeout, WriteTimeout: controlTimeout, MaxHeaderBytes: 8 << 10,
		BaseContext: func(net.Listener) context.Context { return ctx }}
	go server.Serve(listener)
	return func() { server.Close(); listener.Close() }
}

// syncNow reads the devices without waiting for the kernel's event.
func (g *gateway) syncNow() {
	g.isStale = true
	g.syncErrors.log(g.Log, g.sync())
}

func (g *gateway) handleStatus(w http.ResponseWriter, r *http.Request, syncFirst bool) {
	var status Status
	isRunning := g.call(r.Context(), func() {
		if syncFirst {
			g.syncNow()
		}
		status = g.status()
	})
	if !isRunning {
		http.Error(w, "the gateway is stopping", http.StatusServiceUnavailable)
		return
	}
	if !syncFirst {
		addHosts(r.Context(), g.relay, status.Ports)
	}
	json.NewEncoder(w).Encode(status)
}

// ReadStatus queries the service, which queries the nodes for the host of each port.
func ReadStatus(ctx context.Context, runFolder string) (Status, error) {
	return askService(ctx, runFolder, http.MethodGet, "/status", nil)
}

// Sync returns when the service has acted on the current devices and attachments. It does not wait for the nodes.
func Sync(ctx context.Context, runFolder string) (Status, error) {
	return askService(ctx, runFolder, http.MethodPost, "/sync", nil)
}

func askService(ctx context.Context, runFolder, method, path string, body io.Reader) (status Status, err error) {
	client := http.Client{Timeout: controlTimeout, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			path := filepath.Join(runFolder, controlSocket)
			if os.Geteuid() == 0 {
				if conn, err := new(net.Dialer).DialContext(ctx, "unix", "@"+path); err == nil && keepIfRoot(conn) {
					return conn, nil
				}
			}
			return new(net.Dialer).DialContext(ctx, "unix", path)
		},
	}}
	request, err := http.NewRequestWithContext(ctx, method, "http://gateway"+path, body)
	if err != nil {
		return status, err
	}
	response, err := client.Do(request)
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ECONNREFUSED):
		return status, ErrNotRunning
	case errors.Is(err, fs.ErrPermission):
		return status, errors.New("only root may connect to the gateway's control socket")
	case err != nil:
		return status, fmt.Errorf("the gateway does not respond: %w", errors.Unwrap(err))
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return status, ErrNotRunning
	}
	return status, json.NewDecoder(response.Body).Decode(&status)
}
