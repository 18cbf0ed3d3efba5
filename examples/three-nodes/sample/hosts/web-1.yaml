# This machine acts as web-1, so that a plain curl shows the view of a host.
addresses: [10.0.0.11, 127.0.0.1]
mapping:
  node: /nodes/web-1
  role: /roles/web
  cluster: /clusters/shop
# Web servers may read everything except secrets.
rules:
  - allow: /
  - forbid: /roles/*/secret
