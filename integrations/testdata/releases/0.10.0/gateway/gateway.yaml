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
  MIIBjDCCATKgAwIBAgIUIBbQKo1KAr8Q8Y7vCJ8ae4nYUUcwCgYIKoZIzj0EAwIw
  EjEQMA4GA1UEAwwHZXhhbXBsZTAgFw0yNzAxMDUwNjM3NThaGA8yMTI2MTIxMjA2
  Mzc1OFowEjEQMA4GA1UEAwwHZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49AwEH
  A0IABOaTfHO9T7h7PT29O2nPBZbf2JKdDylY0icMM/C166k1cdb9Vl/qLh+Gal6S
  5lhZpJ33umVBdsTH83Sr70yg4nCjZDBiMB0GA1UdDgQWBBTLE308Wywn7+v/iEDT
  I+9P+PcJSzAfBgNVHSMEGDAWgBTLE308Wywn7+v/iEDTI+9P+PcJSzAPBgNVHRMB
  Af8EBTADAQH/MA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZIzj0EAwIDSAAwRQIhAOCT
  xWbYa7p1NV5yT2HiIJps/1vgZWYS8q4vkYfzVefrAiAgCnfMwRxb9y6vQ60hYz8D
  m/D3i7FGIgb3n1cgUTs+dg==
  -----END CERTIFICATE-----
key: |
  -----BEGIN PRIVATE KEY-----
  MC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
  -----END PRIVATE KEY-----
