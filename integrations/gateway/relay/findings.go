package relay

import "slices"

// findings are the faults between this gateway and the cluster, which no node can see.
type findings struct {
	// Living members to which no new connection can be opened.
	unreachable []failure
	// Current voters of a cluster that the gateway does not use.
	otherClusters []string
}

func (r *Relay) findings() (found findings) {
	return found
}

func (f findings) equals(other findings) bool {
	return slices.Equal(f.unreachable, other.unreachable) && slices.Equal(f.otherClusters, other.otherClusters)
}

// Warnings returns the findings for an operator.
func (r *Relay) Warnings() (warnings []string) {
	return warnings
}
