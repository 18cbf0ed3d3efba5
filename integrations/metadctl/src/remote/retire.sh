#!/bin/sh
# Keeps the data of a stopped node from being served again. No release starts with a file quarantined.txt.
set -e
cd "$DATA"
put() { runuser -u metad -- tee "$1" > /dev/null; sync -d "$1" .; }
echo "$SUCCESSOR" | put retired.json
[ -s quarantined.txt ] || echo "retired: $REASON" | put quarantined.txt
systemctl disable --quiet metad
sync -f /etc
