#!/usr/bin/env bash
# Two tenants use the same address, and each reads only its own data. README.md shows the output.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -d node_modules ] || npm run --silent setup
PATH=$PWD/node_modules/.bin:$PATH

port=${PORT:-8180}
default=127.0.0.1:$port
red=127.0.0.1:$((port + 1))
blue=127.0.0.1:$((port + 2))
manage=127.0.0.1:$((port + 3))

# One node, with a metadata port for each tenant's network.
folder=$(mktemp -d)
node packages/cluster-api/bin/metad.js --data_dir "$folder/data" --drain_time 0 \
  --listen "$default" --network_listen "red=$red,blue=$blue" \
  --listen_manage "$manage" --listen_cluster "127.0.0.1:$((port + 4))" > "$folder/log" 2>&1 &
node=$!
trap 'kill $node 2> /dev/null && wait; rm -r "$folder"' EXIT

curl() { command curl --silent --noproxy '*' "$@"; }

# The log proves that the ports belong to this node.
until grep -qs 'serving reads' "$folder/log" && curl --fail -o /dev/null "$manage/v1/hosts"; do
  kill -0 $node 2> /dev/null || { cat "$folder/log" >&2; exit 1; }
  sleep 0.1
done

# Your own contexts and tokens are not for this node.
unset "${!METADCTL_@}"
export METADCTL_CONFIG=/dev/null
metadctl() { node packages/cluster-api/bin/metadctl.js "$@" --endpoints "$manage" > /dev/null; }
metadctl host add red-db 127.0.0.1@red
metadctl host add blue-db 127.0.0.1@blue
echo '{red-db: {password: cherry}, blue-db: {password: blueberry}}' | metadctl put /nodes -f -

# Every request comes from 127.0.0.1.
show() { printf '%-40s%s\n' "$1" "$(curl "${@:2}")"; }
show 'red reads its password:' "$red/self/node/password"
show 'blue reads its password:' "$blue/self/node/password"
show "red reads blue's by its path:" "$red/nodes/blue-db/password"
show 'red claims to be blue:' "$red/self/node/password" -H 'X-Metad-Network: blue'
show 'the same address, in neither network:' "$default/self/node/password"
