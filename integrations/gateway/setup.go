package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"metad/integrations/gateway/assignment"
	"metad/integrations/gateway/config"
	"metad/integrations/gateway/datapath"
	"metad/integrations/gateway/discovery"
	"metad/integrations/gateway/relay"
	"metad/integrations/gateway/topology"
	"metad/integrations/internal/durable"
)

// SetupOptions are the options of `setup`, `use` and `prefer`.
type SetupOptions struct {
	Bridge        string
	DryRun, Force bool
	Folders       discovery.Folders
	// Confirm asks the operator a question. It is nil without a terminal.
	Confirm func(question string) bool
}

// Setup checks a file against this machine and the cluster, installs it, and starts the services.
// It changes nothing before all checks have passed.
func Setup(ctx context.Context, c *config.Config, nodes *relay.Relay, options SetupOptions, out io.Writer) error {
	t, err := topology.Read()
	if err != nil {
		return err
	}
	if err := chooseBridges(c, t, options.Bridge); err != nil {
		return err
	}
	for _, network := range c.Networks {
		fmt.Fprintf(out, "The network %s is on %s.\n", network.Name, network.BridgeSpec())
	}
	if len(c.ManagedBridges) > 0 {
		fmt.Fprintf(out, "The cluster may assign networks on %s. The gateway's nftables rules block any other metadata service on those bridges, on all VLANs.\n", strings.Join(c.ManagedBridges, ", "))
	}
	if err := checkNodes(ctx, c, nodes, out); err != nil {
		return err
	}
	var ports []Port
	finder := discovery.New(c.Networks, options.Folders)
	follower := assignment.NewFollower(c, assignmentFiles(options.Folders))
	follower.IsDryRun = true
	follower.Offer(nodes.AskAssignment(ctx))
	finder.Places = follower.Sync(t, finder.FolderTimeout)
	for _, nic := range finder.Find(t, time.Now()) {
		ports = append(ports, Port{NIC: nic})
	}
	if err := errors.Join(finder.HangError(), finder.LoadError()); err != nil {
		return fmt.Errorf("can't list the running VMs: %w", err)
	}
	if err := addHosts(ctx, nodes, ports); err != nil {
		return fmt.Errorf("can't look up the hosts of the running VMs: %w", err)
	}
	withoutMetadata := printPlan(out, ports)
	found := warnings(t, c.Networks)
	for _, link := range t.Links {
		if c.ManagedBridges.Match(link.Name) && hasRecipe(t, config.Network{Bridge: link.Name}) {
			found = append(found, "the HAProxy recipe (metad-guests, the older way to serve VMs) is active on the managed bridge "+link.Name+", and the gateway blocks the recipe's traffic")
		}
	}
	// A missing or damaged file has nothing to keep.
	if installed, err := config.Load(config.DefaultPath); err == nil {
		found = append(found, carryOverSettings(c, installed, follower.Current().Networks...)...)
	}
	losses := lossesOf(ports)
	for _, warning := range append(found, losses...) {
		fmt.Fprintf(out, "Warning: %s.\n", warning)
	}
	if options.DryRun {
		fmt.Fprintln(out, "This was a dry run. Nothing has changed.")
		return nil
	}
	// The recipe is the older setup with HAProxy. The gateway blocks it, so VMs that only the recipe serves would lose their
	// metadata.
	replacesRecipe := slices.ContainsFunc(withoutMetadata, func(port Port) bool {
		return slices.ContainsFunc(c.Networks, func(n config.Network) bool { return n.Name == port.Network && hasRecipe(t, n) })
	})
	if replacesRecipe && !options.Force {
		return errors.New("running VMs would lose the metadata that they now get through the HAProxy recipe (metad-guests, the older way to serve VMs); " +
			"add the NICs listed above to their VMs' host records in metad, or pass --force")
	}
	if len(losses) > 0 && !options.Force && options.Confirm != nil && !options.Confirm("Install the file anyway?") {
		return errors.New("setup was canceled; nothing has changed")
	}
	if err := install(c); err != nil {
		return err
	}
	fmt.Fprintf(out, "Installed %s, and started the gateway. `metad-gateway status` lists the NICs that it serves.\n", config.DefaultPath)
	return nil
}

// lossesOf returns a warning for each running VM that would not be served in the network to which its tap is pinned.
func lossesOf(ports []Port) (losses []string) {
	for _, port := range ports {
		if port.PinnedNetwork != "" && port.Network != port.PinnedNetwork {
			losses = append(losses, fmt.Sprintf("with the new configuration file, the running VM %q gets no metadata from its network %s on the tap %q", port.VM, port.PinnedNetwork, port.Tap))
		}
	}
	return losses
}

// carryOverSettings prepares c to replace the installed file. `metadctl gateway add` does not know the operator's edits, so this
// function carries metrics_listen over. It returns a warning for each other setting or network that would be lost.
func carryOverSettings(c, installed *config.Config, assigned ...relay.AssignedNetwork) (losses []string) {
	c.MetricsListen = cmp.Or(c.MetricsListen, installed.MetricsListen)
	lacks := func(what string) {
		losses = append(losses, "the new file is missing "+what+", which the installed one has")
	}
	for _, node := range installed.Nodes {
		if c.FixedNodes && !slices.Contains(c.Nodes, node) {
			lacks("the node " + node)
		}
	}
	for _, node := range installed.Prefer {
		if !slices.Contains(c.Prefer, node) {
			lacks("the preferred node " + node)
		}
	}
	if installed.FixedNodes && !c.FixedNodes {
		lacks("fixed_nodes")
	}
	for _, network := range installed.Networks {
		isAssigned := c.ManagedBridges.Match(network.Bridge) &&
			slices.ContainsFunc(assigned, func(one relay.AssignedNetwork) bool { return one.Network == network })
		if !isAssigned && !slices.Contains(c.Networks, network) {
			lacks("the network " + network.Name + " on " + cmp.Or(network.BridgeSpec(), "no bridge"))
		}
	}
	for _, pattern := range installed.ManagedBridges {
		if !slices.Contains(c.ManagedBridges, pattern) {
			lacks(pattern + " in managed_bridges")
		}
	}
	return losses
}

// chooseBridges fills in a missing bridge, and checks that all exist.
func chooseBridges(c *config.Config, t *topology.Topology, option string) error {
	var bridges []string
	for _, link := range t.Links {
		if link.Kind == "bridge" && !topology.IsFirewallBridge(link.Name) {
			bridges = append(bridges, link.Name)
		}
	}
	hint := "this machine has no Linux bridge"
	if len(bridges) > 0 {
		hint = "this machine has " + strings.Join(bridges, ", ")
	}
	var unassigned []*config.Network
	for i := range c.Networks {
		if c.Networks[i].Bridge == "" {
			unassigned = append(unassigned, &c.Networks[i])
		}
	}
	switch {
	case len(unassigned) > 1:
		return fmt.Errorf("the networks %s and %s have no bridge; add `bridge:` to each network in the file (%s)", unassigned[0].Name, unassigned[1].Name, hint)
	case len(unassigned) == 1 && option != "":
		unassigned[0].Bridge = option
	case len(unassigned) == 1 && len(bridges) == 1:
		unassigned[0].Bridge = bridges[0]
	case len(unassigned) == 1:
		return fmt.Errorf("the file specifies no bridge for the network %s; pass --bridge (%s)", unassigned[0].Name, hint)
	case option != "" && !slices.ContainsFunc(c.Networks, func(n config.Network) bool { return n.Bridge == option }):
		return fmt.Errorf("--bridge %s: every network in the file already has a bridge; edit the file to change one", option)
	}
	for _, network := range c.Networks {
		if !slices.Contains(bridges, network.Bridge) {
			return fmt.Errorf("the device %q of the network %s is not a Linux bridge (%s)", network.Bridge, network.Name, hint)
		}
	}
	return c.Check()
}

// checkNodes prints the state of each node. It fails unless a node accepts the gateway's key for all its networks.
func checkNodes(ctx context.Context, c *config.Config, nodes *relay.Relay, out io.Writer) error {
	for _, node := range nodes.Check(ctx) {
		printRow(out, "The node "+describeNode(node)+".")
	}
	status, err := nodes.Ask(ctx, nil)
	if err != nil {
		return errors.New("no node accepts this gateway; nothing has changed")
	}
	for _, network := range c.Networks {
		if !slices.Contains(status.Networks, network.Name) {
			return fmt.Errorf("the gateway's key is not valid for the network %s, only for %q", network.Name, status.Networks)
		}
	}
	return nil
}

// printPlan prints what the gateway would do with each NIC. It returns the NICs in its networks that would get no metadata.
func printPlan(out io.Writer, ports []Port) (withoutMetadata []Port) {
	fmt.Fprintln(out)
	printPorts(out, ports, "WITH THE GATEWAY", func(port Port) string {
		if port.Host == "" {
			return "no metadata: no host has this NIC"
		}
		return "served"
	})
	fmt.Fprintln(out)
	for _, port := range ports {
		if port.Network != "" && port.Host == "" {
			withoutMetadata = append(withoutMetadata, port)
		}
	}
	if len(withoutMetadata) > 0 {
		fmt.Fprintf(out, "Running NICs that get no metadata: %d. A gateway identifies a VM by the MAC address of its NIC, not by its IP address.\n", len(withoutMetadata))
		fmt.Fprintln(out, "In a network with enrollment, a VM is registered as a host when it next requests its cloud-init files. In other networks, register each VM with `metadctl host add`.")
	}
	return withoutMetadata
}

func install(c *config.Config) error {
	if !hasSystemd() {
		return errors.New("this machine does not run systemd, so nothing is installed; copy the file to " + config.DefaultPath +
			", with a bridge for each network, and let your init system run `metad-gateway guard` and `metad-gateway run`")
	}
	text, err := c.Marshal()
	if err != nil {
		return err
	}
	if err := durable.ReplaceFile(config.DefaultPath, text); err != nil {
		return err
	}
	if err := changeUnits("enable", guardUnit, gatewayUnit); err != nil {
		return err
	}
	// This also starts the guard. A guard that is already running notices the new file by itself.
	return systemctl("restart", gatewayUnit)
}

// Uninstall stops the services, and opens the bridges to the metadata addresses again. It keeps the file with the key.
func Uninstall(folders discovery.Folders) error {
	for _, unit := range []string{gatewayUnit, guardUnit} {
		if hasSystemd() && systemctl("cat", unit) == nil {
			if err := changeUnits("disable", "--now", unit); err != nil {
				return err
			}
		}
	}
	guard, err := datapath.NewGuard()
	if err != nil {
		return err
	}
	defer guard.Close()
	if err := guard.Remove(); err != nil {
		return err
	}
	t, err := topology.Read()
	if err != nil {
		return err
	}
	for _, link := range t.Links {
		err = errors.Join(err, link.SetGuarded(false))
	}
	// The bindings and the pins stay, so that a later setup still knows the taps of a former tenant.
	return errors.Join(err, discovery.RemoveRunFiles(folders.Run), durable.Remove(assignmentFiles(folders).Assignment))
}
