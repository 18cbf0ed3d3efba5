#!/bin/sh
# Stops the node, and moves its data into a new folder inside $DATA, which may be a mount point. Prints that folder. It is
# called old-part until it is complete, so a run after an interruption adds the rest to it.
set -e
# A node that is disabled stays down after a reboot, while its files are half moved.
systemctl disable --now --quiet metad
sync -f /etc
[ -d "$DATA" ] || exit 0
cd "$DATA"
files() { find . -mindepth 1 -maxdepth 1 ! -name "old-*" ! -name "restor*" ! -name lost+found "$@"; }
[ -d old-part ] || [ -n "$(files)" ] || exit 0
[ ! -L old-part ] || rm old-part
mkdir -p old-part
files ! -name quarantined.txt -exec mv -t old-part {} +
# No node looks into that folder, and `metadctl verify` would refuse it with the mark of a retirement.
if grep -qs ^retired: quarantined.txt; then rm quarantined.txt; fi
files -exec mv -t old-part {} +
old=$PWD/old-$(date -u +%Y%m%d-%H%M%S)-$$
chown -h metad:metad old-part
mv -T old-part "$old"
sync -d .
echo "$old"
