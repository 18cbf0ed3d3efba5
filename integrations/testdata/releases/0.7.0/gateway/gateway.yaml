# The settings and the private key of one gateway. Keep this file secret.
# To install it on the hypervisor: metad-gateway setup FILE
name: "hv1"
nodes: ["https://127.0.0.1:9611"]
prefer: ["https://127.0.0.1:9611"]
networks:
  - { network: "lan", bridge: "br0" }
  - { network: "dmz", bridge: "br1", vlan: 20 }
ca: |
  -----BEGIN CERTIFICATE-----
  MIIBjTCCATKgAwIBAgIUFpAQzOgzILWB+TjGGT5ud4akynUwCgYIKoZIzj0EAwIw
  EjEQMA4GA1UEAwwHZXhhbXBsZTAgFw0yNzAxMDUwNjM1MTNaGA8yMTI2MTIxMjA2
  MzUxM1owEjEQMA4GA1UEAwwHZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49AwEH
  A0IABMuxhWDQgw0OYgMyvSpOrVF8CdaNHRg+sMrcgAmD0LjwSIofb8XUm8G+NSfj
  tQdx935R9V4oE9Nj03vvFxWy7J+jZDBiMB0GA1UdDgQWBBSReBjW0AztcbQ9cumd
  FbjoaZuRnjAfBgNVHSMEGDAWgBSReBjW0AztcbQ9cumdFbjoaZuRnjAPBgNVHRMB
  Af8EBTADAQH/MA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZIzj0EAwIDSQAwRgIhAIgn
  M/P/llNuBUX1CwN2oOCs3/blv3pHrv7prTs+5u7SAiEAtlx5URU71Ktbjs6OJWjr
  xEEjWx4rEeeh20jPZKUiWxY=
  -----END CERTIFICATE-----
key: |
  -----BEGIN PRIVATE KEY-----
  MC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
  -----END PRIVATE KEY-----
