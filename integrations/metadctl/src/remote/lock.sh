#!/bin/sh
# Holds the lock of the `cluster` commands for the command $HOLDER, as long as it sends a byte now and then.
set -e
umask 077
file=/run/metadctl-cluster.lock
exec 8>> $file
# One command may reach a machine by two addresses.
if flock -n 8 || [ "$(cat $file)" = "$HOLDER" ] || flock -w 3 8; then echo "$HOLDER" > $file; else
  echo "another metadctl cluster command is working on this machine ($(cut -d ' ' -f 2- $file)); run your command again when that one has finished" >&2
  exit 4
fi
echo "$HOLDER"
while [ -n "$(timeout 300 head -c 1)" ]; do :; done
