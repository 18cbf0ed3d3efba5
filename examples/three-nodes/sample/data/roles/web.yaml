port: 8080
workers: 4
database: db-1.shop.internal:5432
