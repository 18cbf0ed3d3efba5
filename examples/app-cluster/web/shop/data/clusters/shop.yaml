release: 1
status: 200
