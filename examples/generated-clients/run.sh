#!/bin/sh
# Generates both clients in a temporary folder, and runs them against the manage port in $1.
set -eu
export METAD_URL="${1:?pass the URL of a manage port}" METAD_TOKEN="${METAD_TOKEN:-none}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$(dirname "$0")"/tour.* "$work"
cd "$work"
echo "Authorization: Bearer $METAD_TOKEN" | curl -fsS -H @- -o openapi.json "$METAD_URL/openapi.json"

python3 -m venv venv
. venv/bin/activate
pip install --quiet openapi-python-client==0.29.1
echo 'content_type_overrides: {application/vnd.sqlite3: application/octet-stream}' > python.yaml
openapi-python-client generate --path openapi.json --config python.yaml --meta none --output-path metad --fail-on-warning >&2
python tour.py

go mod init tour
cat > go.yaml <<'END'
package: main
output: client.go
generate: {models: true, client: true}
output-options:
  content-types: {YAML: ['^application/yaml$']}
END
go run github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.9.0 -config go.yaml openapi.json
go mod tidy
go run .
