profile: shop
presence: /clusters/shop/live
ttl: 5
slots: 1
