#!/bin/sh
# Restores the backup on the input into the folder $DATA/restoring. $FLOOR may be empty.
set -e
install -d -o metad -g metad -m 700 "$DATA"
cd "$DATA"
rm -rf restoring
runuser -u metad -- metadctl restore - --data_dir "$DATA/restoring" --id "$ID" --advertise_cluster "$ADDRESS" \
  ${FLOOR:+--after_version "$FLOOR"}
