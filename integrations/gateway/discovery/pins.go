package discovery

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"time"

	"metad/integrations/gateway/background"
	"metad/integrations/gateway/topology"
)

// This file pins each tap to its first network for the life of the device. A pin does not refer to a bridge, so it still
// applies after a bridge is renamed or recreated, and after the gateway's file or assignment has changed.

const pinsFile = "pins.json"

type pin struct {
	Network string `json:"network"`
	// Attachment is the ID of the tap's attachment, if any. With a new attachment, the operator gives the tap to another NIC.
	Attachment string `json:"attachment,omitempty"`
	// IsLate is true if the tap had no network while another tap of its VM was already pinned.
	IsLate bool `json:"late,omitempty"`
	// IsLost is true if the tap's pin may have been in a corrupt file. The tap is then held in every network.
	IsLost bool `json:"lost,omitempty"`
	// See NIC.Mark.
	Mark string `json:"mark,omitempty"`
}

// pins has the index of the tap as its key.
type pins map[int]pin

var errCorruptPins = errors.New(pinsFile + " was corrupt, so the gateway does not know which network this tap was plugged into")

func loadPins(runFolder string) (p pins, err error) {
	text, err := background.ReadFile(filepath.Join(runFolder, pinsFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("no VM gets metadata until the gateway can read which network each tap was plugged into; fix this error: %w", err)
	case json.Unmarshal(text, &p) != nil:
		return nil, errCorruptPins
	}
	return p, nil
}

// lostPins replaces the content of a corrupt file. Any device that exists now may have been pinned to another network.
func lostPins(t *topology.Topology, attached attachments) pins {
	lost := pins{}
	for _, link := range t.Links {
		lost[link.Index] = pin{IsLost: true, Attachment: attached[attachmentFile(link.Index)].value.ID}
	}
	return lost
}

// existingIn returns a copy without the taps that have been deleted.
func (p pins) existingIn(t *topology.Topology) pins {
	kept := pins{}
	for index, one := range p {
		if _, exists := t.ByIndex(index); exists {
			kept[index] = one
		}
	}
	return kept
}

// enforce pins a new tap, and holds a tap that would change its network. It pins only a NIC that the hypervisor's files
// confirm, because a new tap passes through the default VLAN of its bridge.
func (p pins) enforce(nic *NIC, place Place, attachment string) {
	if attachment != "" && attachment != p[nic.Index].Attachment {
		delete(p, nic.Index)
	}
	isLost := p[nic.Index].IsLost
	if first := cmp.Or(nic.Network, place.FirstNetwork); p[nic.Index].Network == "" && !isLost && first != "" && nic.State == Served {
		p[nic.Index] = pin{Network: first, Attachment: attachment, IsLate: p[nic.Index].IsLate}
	}
	nic.PinnedNetwork = p[nic.Index].Network
	switch {
	case place.NewNetwork != "" && (nic.Network == "" || nic.State != Served):
		nic.hold(place.NewNetwork, place.Problem)
	case nic.State == Served && nic.Network != "" && isLost:
		nic.hold(nic.Network, errCorruptPins.Error())
	case nic.State == Served && nic.Network != "" && nic.Network != nic.PinnedNetwork:
		nic.hold(nic.Network, fmt.Sprintf("the tap was plugged into the network %s, but its bridge or VLAN now belongs to %s", nic.PinnedNetwork, nic.Network))
	}
}

// setHomes gives a Home to each VM that has a late tap. The network that such a tap gets does not tell whose VM it is.
func (p pins) setHomes(nics []NIC) {
	first, homes := map[string]string{}, map[string]string{}
	for _, nic := range nics {
		if nic.VMKey != "" && !p[nic.Index].IsLate {
			first[nic.VMKey] = cmp.Or(first[nic.VMKey], nic.PinnedNetwork)
		}
	}
	for _, nic := range nics {
		if first[nic.VMKey] != "" && nic.State == Ignored && nic.PinnedNetwork == "" {
			p[nic.Index] = pin{IsLate: true, IsLost: p[nic.Index].IsLost}
		}
		if p[nic.Index].IsLate && nic.PinnedNetwork != "" {
			homes[nic.VMKey] = first[nic.VMKey]
		}
	}
	for i, nic := range nics {
		nics[i].Home = homes[nic.VMKey]
	}
}

// setMarks gives each NIC the mark of its tap, or else that of another tap of its VM.
func (p pins) setMarks(nics []NIC) {
	marks := map[string]string{}
	for _, nic := range nics {
		if nic.VMKey != "" {
			marks[nic.VMKey] = cmp.Or(marks[nic.VMKey], p[nic.Index].Mark)
		}
	}
	for i, nic := range nics {
		nics[i].Mark = cmp.Or(p[nic.Index].Mark, marks[nic.VMKey])
	}
}

// KeepMark stores the mark of a served tap, unless it is empty. It takes effect at the next Find.
func (d *Discovery) KeepMark(index int, mark string) {
	if one, isPinned := d.pins[index]; isPinned && mark != "" && mark != one.Mark {
		one.Mark, d.pins = mark, maps.Clone(d.pins)
		d.pins[index] = one
	}
}

// hold prints placeholders in its advice, because the command could move the VM to another tenant.
func (n *NIC) hold(newNetwork, cause string) {
	n.Network, n.Segment, n.NewNetwork = "", "", newNetwork
	n.MarkUnserved("%s; first confirm that the VM belongs in the new network, and then either stop and start the VM or run `metad-gateway move TAP --network NETWORK`", cause)
}

// CheckMove returns the reason why a held tap would not be served in its new network, or nil. It changes no pin and no holder.
func (d *Discovery) CheckMove(t *topology.Topology, now time.Time, index int, network string) error {
	pins, holders, places, isLoaded := d.pins, d.holders, d.Places, d.isLoaded
	defer func() { d.pins, d.holders, d.Places, d.isLoaded = pins, holders, places, isLoaded }()
	if d.Repin(index, network); places[index].NewNetwork != "" {
		d.Places = maps.Clone(places)
		d.Places[index] = Place{Network: network}
	}
	for _, nic := range d.Find(t, now) {
		if nic.Index != index {
			continue
		}
		if nic.State != Served {
			return errors.New(nic.Reason)
		}
		return nil
	}
	return errors.New("its VM has stopped")
}

// Repin pins a tap to another network. It takes effect at the next Find, and must not be called before the first.
func (d *Discovery) Repin(index int, network string) {
	d.pins = maps.Clone(d.pins)
	d.pins[index] = pin{Network: network, Attachment: d.pins[index].Attachment}
}
