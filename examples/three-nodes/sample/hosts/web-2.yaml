addresses: [10.0.0.12]
mapping:
  node: /nodes/web-2
  role: /roles/web
  cluster: /clusters/shop
# Web servers may read everything except secrets.
rules:
  - allow: /
  - forbid: /roles/*/secret
