#!/bin/sh
# Gives a node the data back that the restore of $CLUSTER has retired. Prints a line if it can start with them. Starts nothing.
set -e
[ -d "$DATA" ] || exit 0
cd "$DATA"
rm -rf "restoring-$CLUSTER" restored
for old in old-*; do
  if [ -L "$old" ] || ! grep -qsF "$CLUSTER" "$old/retired.json"; then continue; fi
  # The files of two nodes must never mix. The log moves last, so that a run after an interruption gets here again.
  [ ! -e log.db ] || [ ! -e "$old/log.db" ] || continue
  find "$old" -mindepth 1 -maxdepth 1 ! -name retired.json ! -name log.db -exec mv -n -t . {} +
  [ ! -e "$old/log.db" ] || mv "$old/log.db" .
  mv "$old/retired.json" .
  rmdir "$old"
done
grep -qsF "$CLUSTER" retired.json || exit 0
if grep -qs ^retired: quarantined.txt; then rm quarantined.txt; fi
rm retired.json
sync -d .
[ -e quarantined.txt ] || echo taken back
