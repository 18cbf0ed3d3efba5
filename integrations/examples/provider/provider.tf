terraform {
  required_providers {
    metad = { source = "metad.internal/metad/metad" }
  }
}

provider "metad" {
  endpoints  = ["https://10.0.0.1:9611", "https://10.0.0.2:9611", "https://10.0.0.3:9611"]
  ca         = "ca.crt"
  token_file = "tofu.token"
}
