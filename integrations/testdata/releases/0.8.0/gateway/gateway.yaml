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
  MIIBizCCATKgAwIBAgIUFWttCW18OiyZUiZeKgkwmbh0F6gwCgYIKoZIzj0EAwIw
  EjEQMA4GA1UEAwwHZXhhbXBsZTAgFw0yNzAxMDUwNjM1MjdaGA8yMTI2MTIxMjA2
  MzUyN1owEjEQMA4GA1UEAwwHZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49AwEH
  A0IABPozj9O6jVpw/F9qkXGSUxXaB9PTwzM9WfZcL7Qsw4PPMHOLEdIeZY8eH7Wy
  tX8xYpRUtfHC00Pnm2aseE6lnaejZDBiMB0GA1UdDgQWBBSYUpyvd1BflSGsB64O
  GjNejAZKgzAfBgNVHSMEGDAWgBSYUpyvd1BflSGsB64OGjNejAZKgzAPBgNVHRMB
  Af8EBTADAQH/MA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZIzj0EAwIDRwAwRAIgWMqg
  j/x7jMUILlmBrB1Js7ZlTfV33/eBzBisHdajcwMCIFcWMFW6U+0/UyPRGV/TleK5
  vEGyYa6qBCgL4VxIgZhO
  -----END CERTIFICATE-----
key: |
  -----BEGIN PRIVATE KEY-----
  MC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
  -----END PRIVATE KEY-----
