# The settings and the private key of one gateway. Keep this file secret.
# To install it on the hypervisor: metad-gateway setup FILE
name: "hv1"
nodes: ["https://127.0.0.1:9611"]
prefer: ["https://127.0.0.1:9611"]
managed_bridges: ["tn-*"]
networks:
  - { network: "lan", bridge: "br0" }
  - { network: "dmz", bridge: "br1", vlan: 20 }
ca: |
  -----BEGIN CERTIFICATE-----
  MIIBjDCCATKgAwIBAgIUW9a3Md4RsTh7mVdlhGPLyG3M0igwCgYIKoZIzj0EAwIw
  EjEQMA4GA1UEAwwHZXhhbXBsZTAgFw0yNzAxMDUwNjM1MjdaGA8yMTI2MTIxMjA2
  MzUyN1owEjEQMA4GA1UEAwwHZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49AwEH
  A0IABNLJaTHnVT76SFs3t3AJ+xKXyDve72DsfuRYJKqScxkh0TYVL5r/8uwehTRv
  R33HDZim9I2/7bmV80+1V8fZJOajZDBiMB0GA1UdDgQWBBSJ22yuArBTATPGemvs
  PkGaorRCKzAfBgNVHSMEGDAWgBSJ22yuArBTATPGemvsPkGaorRCKzAPBgNVHRMB
  Af8EBTADAQH/MA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZIzj0EAwIDSAAwRQIgPUMY
  dt2e6+TPDrL2EGYTx8HmxiEJTHz+sd7NPpFC0DwCIQCId+ajnMbTLw3uXHpMD013
  G7QwKG4NNe0o+MIzk6F+KA==
  -----END CERTIFICATE-----
key: |
  -----BEGIN PRIVATE KEY-----
  MC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
  -----END PRIVATE KEY-----
