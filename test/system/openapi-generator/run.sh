#!/bin/sh
# Generates clients for all ports from docs/openapi with OpenAPI Generator, and uses them.
# Usage: run.sh go|java MANAGE_URL METADATA_URL
set -eu
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mvn -q -B dependency:copy -Dartifact=org.openapitools:openapi-generator-cli:7.27.0 -DoutputDirectory=. >&2

# The Java clients share the last pom.xml, and that of the metadata port has the most dependencies.
for port in manage cluster metadata; do
  if [ "$1" = go ]; then
    options="-o $port -p packageName=$port,withGoMod=false"
  else
    options="-o . --library native -p invokerPackage=$port,apiPackage=$port,modelPackage=$port.model"
  fi
  # shellcheck disable=SC2086
  java -XX:TieredStopAtLevel=1 -jar openapi-generator-cli-*.jar generate -g "$1" -i "$here/../../../docs/openapi/$port.yaml" $options \
    --global-property apiTests=false,modelTests=false,apiDocs=false,modelDocs=false >&2
done

if [ "$1" = go ]; then
  cp "$here/tour.go" .
  go mod init tour
  go mod tidy
  go build ./...
  go run . "$2" "$3"
else
  cp "$here/Tour.java" src/main/java
  mvn -q -B compile dependency:build-classpath -Dmdep.outputFile=classpath >&2
  java -cp "target/classes:$(cat classpath)" Tour "$2" "$3"
fi
