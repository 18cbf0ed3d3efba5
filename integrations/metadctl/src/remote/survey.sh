#!/bin/sh
# Prints the facts of a machine's node, each as a name and a value in Base64. Changes nothing. The input is read-node.ts.
set -e
cd /
fact() { echo "$1 $(head -c 262144 | base64 -w 0)"; }
content() { [ ! -f "$2" ] || fact "$1" < "$2"; }
# Node.js needs an absolute path, because runuser resets PATH if /etc/login.defs sets ALWAYS_SET_PATH.
timeout 120 runuser -u metad -- "$(PATH=/usr/lib/metad/lib:$PATH; command -v node)" \
  --input-type=module-typescript - "$DATA" "$MANAGE_TOKEN" "$HOST" "$PORT" 2> /dev/null | fact node
content tokens "$CLUSTER_TOKEN"
content authorities "$CA"
content certificate "$CERTIFICATE"
content key "$KEY"
# First without the data directory, so that damaged or retired data do not count as a fault of the settings.
check() { runuser -u metad -- metad --config /etc/metad/metad.yaml --check "$@" > /dev/null; }
fault=$(check --data_dir /nonexistent/metad 2>&1) || check 2> /dev/null || echo "${fault:-metad --check has failed}" | fact fault
if systemctl is-active --quiet metad; then echo active; fi
if systemctl is-enabled --quiet metad; then echo enabled; fi
dpkg --get-selections metad | cut -f 2- | fact selection
# Clones have the same files, and containers the same kernel.
{ cat /proc/sys/kernel/random/boot_id; stat -c %d:%i /run; hostname -I; } | fact machine
{ hostname -I; sed -n 's/.*|-- //p' /proc/net/fib_trie | sort -u; } | fact addresses
