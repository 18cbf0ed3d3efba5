resource "metad_host" "web" {
  name      = "web-3"
  addresses = ["10.0.0.13"]
  mapping   = { node = "/nodes/web-3", role = "/roles/web" }
  data      = { zone = "a" }
  boot_files = {
    user-data = "#cloud-config\npackages: [nginx]\n"
  }
}

variable "join_token" {
  type      = string
  ephemeral = true
}

# A DHCP server gives this host its address. Its user-data is in neither the state nor the plan.
resource "metad_host" "worker" {
  name     = "worker-1"
  networks = ["red"]
  identity = { audiences = ["vault"] }
  boot_files_wo = {
    user-data = "#cloud-config\n${yamlencode({ runcmd = [["join-cluster", var.join_token]] })}"
  }
}

# A gateway knows this host by its NIC, so it needs no IP address.
resource "metad_host" "db" {
  name = "db-1"
  macs = ["52:54:00:00:00:13@lan"]
  boot_files = {
    user-data = "#cloud-config\npackages: [postgresql]\n"
  }
}
