hostname: web-1.shop.internal
ip: 10.0.0.11
role: web
zone: a
