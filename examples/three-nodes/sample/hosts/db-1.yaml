addresses: [10.0.0.21]
mapping:
  node: /nodes/db-1
  role: /roles/db
  cluster: /clusters/shop
# Without rules, a host sees only the data in its mapping.
rules: null
