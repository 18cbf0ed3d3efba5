resource "metad_network" "red" {
  name    = "red"
  proxies = ["10.0.9.2"]
  reports = true
}

resource "metad_profile" "base" {
  name = "base"
  boot_files = {
    user-data = "#cloud-config\npackages: [qemu-guest-agent]\n"
  }
}

# Each new VM behind a gateway of this network gets a host with that profile.
resource "metad_network" "lan" {
  name   = "lan"
  enroll = [metad_profile.base.name]
}
