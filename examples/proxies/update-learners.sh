#!/bin/sh
# Lists the cluster's invited learners in a configuration of HAProxy, and reloads HAProxy if the list has changed.
# Each comment "# learners: PORT [OPTION...]" is followed by one server line per learner. Needs metadctl and jq.
#
# Usage: update-learners.sh CONFIG RELOAD_COMMAND...
set -eu

[ $# -ge 2 ] || { echo "usage: $0 CONFIG RELOAD_COMMAND..." >&2; exit 2; }
config=$1
shift
grep -q '^ *# learners: [0-9]' "$config" || { echo "$config has no line '# learners: PORT'" >&2; exit 2; }

# Without a leader or a quorum, metadctl fails, and the list stays as it is.
status=$(metadctl status -o json)
# An address is HOSTNAME@IP. The learner chooses the host name, so only the IP, which a voter has seen, is used.
LEARNERS=$(printf '%s' "$status" | jq -r '
  .members[] | select(.invitation) | "\(.id) \(.address | capture("@(?<ip>[][0-9a-f.:]+)$").ip)"')
export LEARNERS

trap 'rm -f "$config.new"' EXIT
cp -p "$config" "$config.new"
awk '
  $1 == "server" && $2 ~ /^learner-[0-9]+$/ { next }
  { print }
  sub(/^ *# learners: /, "") {
    count = split(ENVIRON["LEARNERS"], words)
    for (i = 1; i < count; i += 2) print "  server learner-" words[i] " " words[i + 1] ":" $0
  }' "$config" >"$config.new"

# The mark makes the next run repeat a reload that has failed.
if ! cmp -s "$config" "$config.new"; then
  haproxy -c -q -f "$config.new"
  touch "$config.changed"
  mv "$config.new" "$config"
fi
if [ -e "$config.changed" ]; then
  "$@"
  rm "$config.changed"
fi
