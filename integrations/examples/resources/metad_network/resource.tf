resource "metad_network" "red" {
  name    = "red"
  proxies = ["10.0.9.2"]
  reports = true
}
