terraform {
  required_providers {
    metad   = { source = "metad.internal/metad/metad" }
    proxmox = { source = "bpg/proxmox" }
  }
}

# It takes PROXMOX_VE_ENDPOINT and its credentials from the environment.
provider "proxmox" {}

resource "proxmox_virtual_environment_vm" "web" {
  # The reference makes the VM start after its host is registered.
  name      = metad_host.web.name
  node_name = "pve"
  vm_id     = 113

  # The template must have no cloud-init drive.
  clone {
    vm_id = 9000
  }

  network_device {
    bridge      = "vmbr0"
    mac_address = local.mac
    firewall    = true
  }

  smbios {
    product = "OpenStack Nova"
    uuid    = local.uuid
  }
}
