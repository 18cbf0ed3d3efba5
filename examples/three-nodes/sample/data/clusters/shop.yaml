name: shop
dns: 10.0.0.2
ntp: 10.0.0.3
release: 2.4.1
