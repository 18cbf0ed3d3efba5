package provider

import (
	"fmt"
	"maps"
	"slices"
)

// adopted records the parts of a resource that an import or a refresh has put into the state. If the configuration omits
// such a part, the provider leaves it unmanaged, and does not delete it. For example, an imported host keeps its boot files although
// its configuration specifies none. An update clears the record, except for the parts that `after` keeps.
type adopted struct {
	Data bool `json:"data,omitempty"`
	// Files stays set across updates until the configuration specifies boot files, because the state keeps their checksums.
	Files     bool     `json:"files,omitempty"`
	Addresses []string `json:"addresses,omitempty"`
	// Settings stands for the optional lists of a host, and the optional settings of a network.
	Settings bool `json:"settings,omitempty"`
}

func adoptedByImport(state object) adopted {
	a := adopted{Settings: true, Data: state["data"] != nil, Files: len(asObject(state[checksumsAttributeName])) > 0}
	a.updateAddresses(nil, state)
	return a
}

// updateAddresses records the addresses that a refresh brings into the state, and forgets those that are gone.
func (a *adopted) updateAddresses(prior, fresh object) {
	known, listed := a.Addresses, addressesOf(prior["addresses"])
	a.Addresses = nil
	for _, address := range addressesOf(fresh["addresses"]) {
		if slices.Contains(known, address) || !slices.Contains(listed, address) {
			a.Addresses = append(a.Addresses, address)
		}
	}
}

func (a adopted) keepsFiles(config object) bool {
	return a.Files && !slices.ContainsFunc(bootFileAttributes, func(name string) bool { return config[name] != nil })
}

// refuseKept refuses a plan that shows settings as removed although they stay, unless an import has put them into the state.
func (a adopted) refuseKept(kept []string) error {
	if a.Settings || len(kept) == 0 {
		return nil
	}
	return fmt.Errorf("%s. To keep the value without managing it, add the attribute to ignore_changes", kept[0])
}

// after returns the parts that are still adopted after an update. Data stays adopted if `ignore_changes` has kept it in the plan.
func (a adopted) after(planned, config object) adopted {
	return adopted{Data: a.Data && planned["data"] != nil && config["data"] == nil, Files: a.keepsFiles(planned)}
}

// managedPart returns the state without the adopted data and DHCP leases that `config` does not manage. If `config` is nil, it
// returns the whole state.
func (a adopted) managedPart(prior, config object) object {
	if prior == nil || config == nil {
		return prior
	}
	own := maps.Clone(prior)
	if a.Data && config["data"] == nil {
		own["data"], own[hiddenAttributeName] = nil, object{}
	}
	if len(a.Addresses) == 0 {
		return own
	}
	addresses, networks := []any{}, slices.Clone(asList(prior["networks"]))
	for _, address := range addressesOf(prior["addresses"]) {
		if slices.Contains(a.Addresses, address) && mayBeLease(address, config) {
			networks = append(networks, networkOf(address))
		} else {
			addresses = append(addresses, address)
		}
	}
	own["addresses"], own["networks"] = addresses, networks
	return own
}
