module metad/integrations

go 1.26.0

require (
	github.com/BurntSushi/toml v1.6.0
	github.com/aymanbagabas/go-udiff v0.4.2
	go.yaml.in/yaml/v2 v2.4.5
)
