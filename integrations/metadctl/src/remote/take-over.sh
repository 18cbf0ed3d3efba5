#!/bin/sh
# Moves the restored data of $CLUSTER into $DATA, which has no other data. The folder is called restored meanwhile.
set -e
cd "$DATA"
if [ -d "restoring-$CLUSTER" ]; then
  rm -rf restored
  mv "restoring-$CLUSTER" restored
  rm -rf restoring*
fi
[ -d restored ] || exit 0
find restored -mindepth 1 -maxdepth 1 -exec mv -t . {} +
rmdir restored
sync -d .
