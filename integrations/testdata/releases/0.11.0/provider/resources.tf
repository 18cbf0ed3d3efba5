variable "release" {
  default = 1
}

resource "metad_host" "fixed" {
  name          = "fixed"
  addresses     = ["10.5.0.1@default", "FD00:5::1@old"]
  networks      = ["spare"]
  tenant        = "shop"
  rules         = { "/nodes/fixed" = "allow" }
  data          = { release = var.release }
  identity      = { audiences = ["vault"] }
  boot_files    = { meta-data = "instance-id: i-5" }
  boot_files_wo = { user-data = "#!/bin/echo ${var.release}" }
}

resource "metad_host" "leased" {
  name     = "leased"
  networks = ["old"]
  tenant   = "t${var.release}"
}

resource "metad_host" "imported" {
  name      = "imported"
  addresses = ["10.5.0.3"]
}

resource "metad_data" "old" {
  path  = "/old"
  value = [var.release, true]
}

resource "metad_network" "old" {
  name    = "old"
  max_lag = var.release
}

resource "metad_range" "old" {
  range   = "FD00:6::/64@default"
  mapping = { role = "/roles/${var.release}" }
}

resource "metad_profile" "base" {
  name       = "base"
  data       = { site = "a" }
  boot_files = { vendor-data = "#!/bin/echo base" }
}

resource "metad_host" "profiled" {
  name     = "profiled"
  macs     = ["52-54-00-00-05-0B@old"]
  profiles = [metad_profile.base.name]
}
