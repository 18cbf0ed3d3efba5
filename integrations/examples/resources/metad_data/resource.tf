resource "metad_data" "web" {
  path  = "/roles/web"
  value = { port = 8080, upstreams = ["10.0.0.31", "10.0.0.32"] }
}

variable "password" {
  type      = string
  sensitive = true
}

# Plans hide the password. The state has it.
resource "metad_data" "database" {
  path  = "/roles/database"
  value = { user = "shop", password = var.password }
}
