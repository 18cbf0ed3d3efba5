provider "metad" {
  context = "prod"
}

variable "ssh_key" {
  type = string
}

locals {
  mac = "52:54:00:00:00:13"
  # With its UUID as the instance id, the VM reboots without the cluster. `uuidgen` prints a new one.
  uuid = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
}

resource "metad_host" "web" {
  name        = "web-3"
  macs        = ["${local.mac}@lan"]
  instance_id = local.uuid
  boot_files = {
    user-data = "#cloud-config\n${yamlencode({
      ssh_authorized_keys = [var.ssh_key]
      phone_home          = { url = "http://169.254.169.254/phone-home", post = "all" }
    })}"
  }
}

data "metad_host" "web" {
  name       = metad_host.web.name
  wait_for   = "boot"
  depends_on = [proxmox_virtual_environment_vm.web]
}

output "known_hosts" {
  value = join("", [for key in data.metad_host.web.ssh_host_keys : "${metad_host.web.name} ${key}\n"])
}
