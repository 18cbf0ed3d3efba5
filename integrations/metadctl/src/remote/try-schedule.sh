#!/bin/sh
# Tries the settings of backups on the input, without installing them. They come that way because every user of a machine
# can read a command line. $FOLDER is empty for a bucket.
set -e
cd /
while IFS= read -r line; do export "${line?}"; done
export TMPDIR=/var/tmp
# This uses the shell's test, because the test program of the Rust coreutils ignores ACLs and supplementary groups.
# shellcheck disable=SC2016
is_writable() { runuser -u metad -- sh -c '[ -d "$1" ] && [ -w "$1" ]' sh "$1"; }
if [ "$ACTION" = store ]; then
  runuser -u metad -- metadctl backup "$TARGET" --recipient "$RECIPIENT" ${PERIOD:+--every "$PERIOD"} > /dev/null
elif [ -z "$FOLDER" ]; then
  runuser -u metad -- metadctl backups "$TARGET" > /dev/null
elif [ -e "$FOLDER" ] && ! is_writable "$FOLDER"; then
  echo "the user metad must be able to write in $FOLDER" >&2
  exit 1
fi
