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
  MIIBjTCCATKgAwIBAgIUTR9JlN8pKa7LjR3gLulXuG9q+HcwCgYIKoZIzj0EAwIw
  EjEQMA4GA1UEAwwHZXhhbXBsZTAgFw0yNzAxMDgxNDEzNDlaGA8yMTI2MTIxNTE0
  MTM0OVowEjEQMA4GA1UEAwwHZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49AwEH
  A0IABF+KivGCp29nK3Hj/DrMsmXWLsydRpN3Taxj0UYd7T1Bpvi4/6xZtTLZzfBj
  NshyWoHF/I/dHVRzhWwDPFY+5HujZDBiMB0GA1UdDgQWBBSajxHd2JyiQc+iuayA
  xG86KIt8PjAfBgNVHSMEGDAWgBSajxHd2JyiQc+iuayAxG86KIt8PjAPBgNVHRMB
  Af8EBTADAQH/MA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZIzj0EAwIDSQAwRgIhAOeN
  pVflT6sApUAj8qYBHtBQZWM7+g5mAPx7jVefxUXLAiEAhbJngsKyEAM8zCTvtN94
  0gAxfxEBAP3nXHytJhNepcQ=
  -----END CERTIFICATE-----
key: |
  -----BEGIN PRIVATE KEY-----
  MC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
  -----END PRIVATE KEY-----
