#!/bin/sh
# Puts backup.env.next in place, and runs the timer's service. If that fails, the former settings return.
set -e
cd /etc/metad
trap 'sync -d .' EXIT
rm -f backup.env.former
[ ! -e backup.env ] || ln backup.env backup.env.former
mv backup.env.next backup.env
if systemctl start metad-backup.timer && systemctl start metad-backup 2> /dev/null; then
  rm -f backup.env.former
  exit
fi
if [ -e backup.env.former ]; then mv backup.env.former backup.env; else rm backup.env; fi
{ echo "the backup has failed, so this machine keeps its former schedule:"; journalctl -q -o cat -n 3 -t metad-backup; } >&2
exit 1
