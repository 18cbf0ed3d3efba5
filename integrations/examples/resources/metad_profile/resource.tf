resource "metad_profile" "cache" {
  name = "cache"
  data = { memory = "2gb" }
  boot_files = {
    user-data = "#cloud-config\npackages: [redis]\n"
  }

  # Lets one apply take the profile from its hosts, and then destroy it. Without this, OpenTofu tries to destroy it first.
  lifecycle {
    create_before_destroy = true
  }
}

# The reference lets OpenTofu create the profile before the host, and destroy it after the host.
resource "metad_host" "cache" {
  name      = "cache-1"
  addresses = ["10.0.0.31"]
  profiles  = [metad_profile.cache.name]
}
