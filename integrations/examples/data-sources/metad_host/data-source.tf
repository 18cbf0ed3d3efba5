data "metad_host" "web" {
  name     = "web-3"
  wait_for = "boot"
  timeout  = "5m"
}

output "host_keys" {
  value = data.metad_host.web.ssh_host_keys
}
