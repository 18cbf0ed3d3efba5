hostname: db-1.shop.internal
ip: 10.0.0.21
role: db
zone: a
