provider "metad" {
  context = "prod"
}

variable "ssh_key" {
  type = string
}

resource "metad_host" "web" {
  name      = "web-3"
  addresses = ["10.0.0.13@lan"]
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
  depends_on = [libvirt_domain.web]
}

output "known_hosts" {
  value = join("", [for key in data.metad_host.web.ssh_host_keys : "10.0.0.13 ${key}\n"])
}
