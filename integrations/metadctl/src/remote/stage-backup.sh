#!/bin/sh
# Restores the backup on the input into the folder $DATA/restoring.
set -e
install -d -o metad -g metad -m 700 "$DATA"
cd "$DATA"
rm -rf restoring
runuser -u metad -- metadctl restore - --data-dir "$DATA/restoring" --id "$ID" --advertise-cluster "$ADDRESS" \
  --after-version "$FLOOR"
