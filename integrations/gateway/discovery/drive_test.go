package discovery

import "testing"

func TestDriveOfAProxmoxVM(t *testing.T) {
	const drive, snippet = "ide2: local-lvm:vm-113-cloudinit,media=cdrom\n", "cicustom: vendor=local:snippets/metad.py\n"
	for _, c := range []struct {
		lines string
		want  Drive
	}{
		{"scsi0: cloudinit:vm-113-disk-0\nide2: none,media=cdrom\nunused0: local:vm-113-cloudinit", ""},
		{snippet, ""},
		{"[old]\n" + drive, ""},
		{drive, PlainDrive},
		{drive + "smbios1: base64=1,serial=ZHM9bm9jbG91ZDtzPWh0dHA6Ly9hLw==", UnknownDrive},
		{"scsi1: local:113/vm-113-cloudinit.qcow2,media=cdrom", PlainDrive},
		{drive + "[PENDING]\n" + snippet, PlainDrive},
		{drive + "cicustom: network=local:snippets/net.yaml", PlainDrive},
		{snippet + drive + "ide0: local:iso/tools.iso,media=cdrom\nostype: l26", DriveWithSnippet},
		{drive + "cicustom: user=nfs:snippets/a.yaml,vendor=nfs:snippets/metad.py", DriveWithSnippet},
		{drive + "cicustom: vendor=local:snippets/other.yaml", UnknownDrive},
		{drive + snippet + "citype: configdrive2", UnknownDrive},
		{drive + snippet + "ostype: win11", UnknownDrive},
		{"ide2: local:iso/a.iso,media=cdrom", UnknownDrive},
	} {
		if got := parseProxmoxConfig(c.lines, "113", "net0").drive; got != c.want {
			t.Errorf("%s: got %q, want %q", c.lines, got, c.want)
		}
	}
}

func TestDriveOfADomain(t *testing.T) {
	const root = "<disk device='disk'><source file='/seed/root.qcow2'/></disk>"
	for disks, want := range map[string]Drive{
		"<disk device='cdrom'/>" + root:                                  "",
		root + "<disk device='cdrom'><source index='1'/></disk>":         "",
		root + "<disk device='cdrom'><source volume='a'/></disk>":        UnknownDrive,
		root + "<disk device='disk'><source file='/a-seed.img'/></disk>": UnknownDrive,
	} {
		d, err := parseDomain([]byte("<domstatus><domain><uuid>" + uuid + "</uuid><devices>" + disks + "</devices></domain></domstatus>"))
		if got := d.drive(); got != want || err != nil {
			t.Errorf("%s: got %q (%v), want %q", disks, got, err, want)
		}
		if d.proof() != proofOf("libvirt", machineName, uuid, "/seed/root.qcow2") {
			t.Errorf("%s: the proof is not that of the first disk with a source", disks)
		}
	}
}
