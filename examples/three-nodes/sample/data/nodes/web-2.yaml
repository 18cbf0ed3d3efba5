hostname: web-2.shop.internal
ip: 10.0.0.12
role: web
zone: b
