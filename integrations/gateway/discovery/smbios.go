package discovery

import (
	"regexp"
	"strings"
)

// SMBIOS is what a VM's firmware tells its guest. cloud-init chooses its data source by it.
type SMBIOS struct {
	// IsKnown is false if the hypervisor's files don't show what the guest sees, for example with QEMU's own option -smbios.
	IsKnown bool `json:"-"`
	// UUID is in lower case. It is empty if the VM has none.
	UUID    string `json:"uuid,omitempty"`
	Product string `json:"product,omitempty"`
	// The asset tag of the chassis. Like the product, it can make cloud-init choose the data source OpenStack.
	AssetTag string `json:"-"`
	// NoCloud tells whether the serial number or a kernel option selects the data source NoCloud. We keep neither text,
	// because it may hold a secret.
	NoCloud bool `json:"-"`
}

var uuidForm = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

var noCloudOption = regexp.MustCompile(`(^|[\s'"])ds=nocloud`)

// set takes one field of the table "System Information", by the name that libvirt and Proxmox share.
func (s *SMBIOS) set(name, value string) {
	switch value = strings.TrimSpace(value); name {
	case "uuid":
		// For a guest, a UUID of all zeros or all ones means none.
		if uuid := strings.ToLower(value); uuidForm.MatchString(uuid) && strings.Trim(uuid, "0-") != "" && strings.Trim(uuid, "f-") != "" {
			s.UUID = uuid
		}
	case "product":
		s.Product = value
	case "serial":
		s.NoCloud = s.NoCloud || noCloudOption.MatchString(value)
	}
}
