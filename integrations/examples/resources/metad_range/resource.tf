resource "metad_range" "workers" {
  range   = "10.0.8.0/24@red"
  mapping = { config = ["/sites/a", "/roles/worker"] }
  rules   = { "/sites/a" = "allow", "/roles/worker" = "allow", "/roles/worker/secret" = "forbid" }
}
