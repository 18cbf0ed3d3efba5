package discovery

import (
	"encoding/base64"
	"testing"
)

const uuid, nova = "7c9e6679-7425-40de-944b-e07fc1f90ae7", "OpenStack Nova"

func TestSMBIOSOfADomain(t *testing.T) {
	const used = "<os><smbios mode='sysinfo'/></os>"
	const product = "<sysinfo type='smbios'><system><entry name='product'>OpenStack Nova</entry></system></sysinfo>"
	const other = "00000000-0000-0000-0000-000000000001"
	for elements, want := range map[string]SMBIOS{
		"":             {true, uuid, "", "", false},
		used + product: {true, uuid, nova, "", false},
		product:        {true, uuid, "", "", false},
		used + "<sysinfo type='smbios'><baseBoard><entry name='product'>OpenStack Nova</entry></baseBoard></sysinfo>":                    {true, uuid, "", "", false},
		used + "<sysinfo type='smbios'><system><entry name='serial'>ds=nocloud-net;s=http://a/</entry></system></sysinfo>":               {true, uuid, "", "", true},
		used + "<sysinfo type='smbios'><system><entry name='serial'>fields=nocloud</entry></system></sysinfo>":                           {true, uuid, "", "", false},
		"<os><cmdline>root=/dev/vda ds=nocloud;s=http://a/</cmdline></os>":                                                               {true, uuid, "", "", true},
		used + "<sysinfo><chassis><entry name='asset'>OpenStack Nova</entry><entry name='serial'>ds=nocloud</entry></chassis></sysinfo>": {true, uuid, "", nova, false},
		"<hwuuid>" + other + "</hwuuid>": {true, other, "", "", false},
		"<os><smbios mode='host'/></os>": {false, uuid, "", "", false},
		used + product + "<qemu:commandline><qemu:arg value='-smbios'/><qemu:arg value='type=1,serial=ds=nocloud'/></qemu:commandline>": {false, uuid, nova, "", false},
	} {
		d, err := parseDomain([]byte("<domstatus><domain xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'><uuid>" + uuid + "</uuid>" + elements + "</domain></domstatus>"))
		if got := d.smbios(); got != want || err != nil {
			t.Errorf("%s: got %+v (%v), want %+v", elements, got, err, want)
		}
	}
}

func TestSMBIOSOfAProxmoxVM(t *testing.T) {
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	for lines, want := range map[string]SMBIOS{
		"": {true, "", "", "", false},
		"smbios1: uuid=7C9E6679-7425-40DE-944B-E07FC1F90AE7":                                 {true, uuid, "", "", false},
		"smbios1: uuid=00000000-0000-0000-0000-000000000000,product=Plain":                   {true, "", "Plain", "", false},
		"smbios1: product=" + encode(nova) + ",uuid=" + uuid + ",base64=1":                   {true, uuid, nova, "", false},
		"smbios1: base64=0,product=" + encode(nova):                                          {true, "", encode(nova), "", false},
		"smbios1: base64=1,serial=" + encode("ds=nocloud;s=http://a/"):                       {true, "", "", "", true},
		"smbios1: uuid=" + uuid + "\n\n[PENDING]\nsmbios1: base64=1,product=" + encode(nova): {true, uuid, "", "", false},
		"args: -smbios type=1,serial=ds=nocloud\nsmbios1: uuid=" + uuid:                      {false, uuid, "", "", false},
		"args: -append 'ds=nocloud'\nsmbios1: serial=1":                                      {true, "", "", "", true},
		"args: -cpu host": {true, "", "", "", false},
	} {
		nic, err := parseProxmoxNIC("net0: virtio="+mac+"\n"+lines+"\n", "113", "net0")
		if nic.smbios != want || err != nil {
			t.Errorf("%s: got %+v (%v), want %+v", lines, nic.smbios, err, want)
		}
	}
}
