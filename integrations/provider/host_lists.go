package provider

import (
	"fmt"
	"slices"
	"strings"
)

// optionalList is a list of a host that metad_host manages only if the configuration sets the attribute. Without `macs`, for
// example, the host keeps its MAC addresses, while `macs = []` removes them.
type optionalList struct {
	// name is the name of both the attribute and the member in the API.
	name string
	// singular and plural name the items in messages.
	singular, plural string
	itemsOf          func(value any) []string
}

var optionalLists = []optionalList{
	{"macs", "MAC address", "MAC addresses", macsOf},
	{"profiles", "profile", "profiles", stringsOf},
}

// addTo adds the list to a host's document only if the list changes, because the credential may not have the scope to write
// the list.
//
// It refuses to remove an item that the plan has not shown. That happens when the attribute is new in the configuration: the
// state then has no list, although the host may have items.
func (l optionalList) addTo(document object, c change) error {
	if c.config[l.name] == nil {
		return nil
	}
	var present, shown []string
	if c.before != nil {
		present, shown = l.itemsOf(c.before.document[l.name]), l.itemsOf(c.before.attributes[l.name])
	}
	wanted := l.itemsOf(c.config[l.name])
	for _, item := range present {
		if !slices.Contains(wanted, item) && !slices.Contains(shown, item) {
			return fmt.Errorf("the host has the %s %q, which the plan did not show. Nothing was written. Add it to %s, or remove it from the host", l.singular, item, l.name)
		}
	}
	if !slices.Equal(present, wanted) {
		document[l.name] = wanted
	}
	return nil
}

// keptLists describes each list whose attribute was removed from the configuration. The plan shows its items as removed,
// but the host keeps them.
func keptLists(config, prior object) (warnings []string) {
	for _, l := range optionalLists {
		if kept := l.itemsOf(prior[l.name]); config[l.name] == nil && len(kept) > 0 {
			warnings = append(warnings, fmt.Sprintf("the host %q would keep its %s: %s; omitting the attribute leaves them unchanged; to remove them, set %s = []", prior["name"], l.plural, strings.Join(kept, ", "), l.name))
		}
	}
	return warnings
}
