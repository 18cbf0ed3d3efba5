# The settings and the private key of one gateway. Keep this file secret.
# To install it on the hypervisor: metad-gateway setup FILE
name: "hv1"
nodes: ["https://127.0.0.1:9611"]
networks:
  - { network: "lan", bridge: "br0" }
  - { network: "dmz", bridge: "br1", vlan: 20 }
ca: |
  -----BEGIN CERTIFICATE-----
  MIIBjDCCATKgAwIBAgIUNsiJSoWkWkibliU5IPNvpzRSJL8wCgYIKoZIzj0EAwIw
  EjEQMA4GA1UEAwwHZXhhbXBsZTAgFw0yNzAxMDUwNjM3NThaGA8yMTI2MTIxMjA2
  Mzc1OFowEjEQMA4GA1UEAwwHZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49AwEH
  A0IABLpsb3c2Pok5WLBG/KcsTeWvoLCofTY5UsLOiCpUn0zZLDFBGvAlStIymLqh
  //1OexBJ9d0oUFeDzG/9kHWXwKyjZDBiMB0GA1UdDgQWBBRyU1cVnYzHZV5eevt8
  mYiTXv70HDAfBgNVHSMEGDAWgBRyU1cVnYzHZV5eevt8mYiTXv70HDAPBgNVHRMB
  Af8EBTADAQH/MA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZIzj0EAwIDSAAwRQIgAbaZ
  Rw55kMa/hyJ4AFO28E3Ei9N/PzFyM7rg91Gmx/ECIQCglbGP8foevRm9u538zcEc
  HJTWHkERd1XlTgNoxgtKJw==
  -----END CERTIFICATE-----
key: |
  -----BEGIN PRIVATE KEY-----
  MC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
  -----END PRIVATE KEY-----
