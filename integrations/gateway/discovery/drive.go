package discovery

import (
	"path"
	"regexp"
	"strings"
)

// Drive describes a VM's cloud-init drive, and is empty if there is none. cloud-init prefers a drive to the network, so such a
// guest requests boot files only if the drive has our snippet. The gateway reads no disks, and judges by the VM's settings.
type Drive string

const (
	// DriveWithSnippet has our snippet as its vendor-data.
	DriveWithSnippet Drive = "snippet"
	// PlainDrive has only the files that Proxmox generates.
	PlainDrive Drive = "plain"
	// UnknownDrive has other files, or is an ISO that may be no cloud-init drive at all.
	UnknownDrive Drive = "unknown"
)

const snippetName = "metad.py"

var (
	proxmoxDiskKey = regexp.MustCompile(`^(ide|sata|scsi)\d+$`)
	proxmoxDrive   = regexp.MustCompile(`[:/](vm-\d+-)?cloudinit(\.(raw|qcow2|vmdk))?(,|$)`)
	// Any ISO, and the usual names of other images with a seed.
	possibleDrive = regexp.MustCompile(`(?i)(\.iso|(seed|cidata|cloud-?init)(\.img|\.raw)?)(,|$)`)
)

// driveOfProxmox takes the present settings of a VM.
func driveOfProxmox(settings map[string]string) (drive Drive) {
	for key, value := range settings {
		switch {
		case !proxmoxDiskKey.MatchString(key):
		case proxmoxDrive.MatchString(value):
			return generatedDrive(settings)
		case possibleDrive.MatchString(value):
			drive = UnknownDrive
		}
	}
	return drive
}

func generatedDrive(settings map[string]string) Drive {
	// The snippet needs the format NoCloud. That is the default except for Windows, whose types begin with a w.
	format := settings["citype"]
	if format != "nocloud" && (format != "" || strings.HasPrefix(settings["ostype"], "w")) {
		return UnknownDrive
	}
	drive := PlainDrive
	for option := range strings.SplitSeq(settings["cicustom"], ",") {
		switch file, volume, _ := strings.Cut(option, "="); {
		case file == "vendor" && path.Base(volume) == snippetName:
			return DriveWithSnippet
		case file == "vendor" || file == "user" || file == "meta":
			drive = UnknownDrive
		}
	}
	return drive
}

func (d domain) drive() Drive {
	for _, disk := range d.Disks {
		if source := disk.source(); source != "" && (disk.Kind == "cdrom" || possibleDrive.MatchString(source)) {
			return UnknownDrive
		}
	}
	return ""
}
