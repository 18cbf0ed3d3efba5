package gateway

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"

	"metad/integrations/gateway/config"
	"metad/integrations/gateway/relay"
	"metad/integrations/internal/durable"
)

// This file implements the commands `use` and `prefer`, which change the node URLs of a running gateway.

// SetList replaces the list `nodes` or `prefer` in the installed file, and sends the new file to the service. It
// restarts the service if that is stopped, or refuses the file.
func SetList(ctx context.Context, c *config.Config, list string, urls []string, options SetupOptions, out io.Writer) error {
	candidate, err := relay.New(relay.Config{Nodes: urls, HasFixedNodes: true, CA: []byte(c.CA), Key: []byte(c.Key)})
	// The caller has checked the file, so relay.New fails only for the empty list of `prefer none`, which has no nodes
	// to check.
	if err == nil && !options.Force {
		if err := checkNodes(ctx, c, candidate, out); err != nil {
			return err
		}
	}
	if options.DryRun {
		fmt.Fprintln(out, "This was a dry run. Nothing has changed.")
		return nil
	}
	old, _ := os.ReadFile(config.DefaultPath)
	text, err := c.TextWith(old, list, urls)
	if err != nil {
		return err
	}
	if err := durable.ReplaceFile(config.DefaultPath, text); err != nil {
		return err
	}
	if _, err = askService(ctx, options.Folders.Run, http.MethodPut, "/config", bytes.NewReader(text)); errors.Is(err, ErrNotRunning) {
		fmt.Fprintln(out, "Restarting the gateway, because it is stopped, or runs with settings that differ from its configuration file.")
		err = systemctl("restart", gatewayUnit)
	}
	if err != nil {
		return fmt.Errorf("the new node list was saved in %s, but the gateway does not use it yet: %w", config.DefaultPath, err)
	}
	fmt.Fprintf(out, "The gateway now has %s: %v.\n", list, urls)
	return nil
}

// handleNodeLists applies new lists `nodes` and `prefer` without a restart. It returns 409 if any other setting has changed.
func (g *gateway) handleNodeLists(w http.ResponseWriter, r *http.Request) {
	text, _ := io.ReadAll(r.Body)
	if next, err := config.Parse(text); err == nil {
		updated, err := NewRelay(next, nil)
		if next.Nodes, next.Prefer = g.config.Nodes, g.config.Prefer; err == nil && reflect.DeepEqual(next, g.config) {
			g.relay.UpdateNodeLists(updated)
			g.handleStatus(w, r, true)
			return
		}
	}
	http.Error(w, "the gateway must be restarted to apply this configuration", http.StatusConflict)
}
