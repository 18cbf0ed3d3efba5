port: 5432
max_connections: 200
secret:
  password: correct-horse
