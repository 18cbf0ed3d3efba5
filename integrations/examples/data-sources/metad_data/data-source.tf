data "metad_data" "port" {
  path = "/roles/web/port"
}

output "port" {
  value = tonumber(data.metad_data.port.value)
}
