terraform {
  required_providers {
    metad   = { source = "metad.internal/metad/metad" }
    libvirt = { source = "dmacvicar/libvirt", version = "~> 0.9.7" }
  }
}

provider "libvirt" {
  # sshcmd runs your ssh, with its settings and known hosts.
  uri = "qemu+sshcmd://root@10.0.0.21/system"
}

resource "libvirt_domain" "web" {
  # The reference makes the VM start after its host is registered.
  name        = metad_host.web.name
  type        = "kvm"
  memory      = 1
  memory_unit = "GiB"
  running     = true
  features    = { acpi = true }

  os = {
    type         = "hvm"
    type_arch    = "x86_64"
    type_machine = "q35"
    sm_bios      = { mode = "sysinfo" }
  }

  sys_info = [{
    smbios = {
      # This provider can't set a domain's uuid, but libvirt takes it from here.
      system = { entry = [{ name = "product", value = "OpenStack Nova" }, { name = "uuid", value = local.uuid }] }
    }
  }]

  devices = {
    disks = [{
      driver = { name = "qemu", type = "qcow2" }
      source = { file = { file = "/var/lib/libvirt/images/web-3.qcow2" } }
      target = { dev = "vda", bus = "virtio" }
    }]
    interfaces = [{
      source = { bridge = { bridge = "br0" } }
      model  = { type = "virtio" }
      mac    = { address = local.mac }
    }]
    serials = [{}]
  }
}
