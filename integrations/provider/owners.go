package provider

import (
	"fmt"
	"path"
	"sync"
)

// owners has the data paths of the resources in one plan. Two resources with the same data would take them from each other at each apply.
type owners struct {
	mutex sync.Mutex
	// Each value describes a resource. `below` has one for each ancestor of an owned path.
	at, below map[string]string
}

func newOwners() *owners {
	return &owners{at: map[string]string{}, below: map[string]string{}}
}

// claim can be repeated: a replacement is planned twice.
func (o *owners) claim(owned, owner string) error {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	other := o.below[owned]
	for up := owned; up != "/" && other == ""; up = path.Dir(up) {
		if o.at[up] != owner {
			other = o.at[up]
		}
	}
	if other != "" {
		return fmt.Errorf("%s overlaps with %s, so each apply would undo the other. Put these data into one resource, or give each its own branch", owned, other)
	}
	o.at[owned] = owner
	for up := path.Dir(owned); up != "/"; up = path.Dir(up) {
		o.below[up] = owner
	}
	return nil
}
