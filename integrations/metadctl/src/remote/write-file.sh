#!/bin/sh
# Replaces $FILE by the input, whole or not at all. Settings of the node are written only if it would start with them.
set -e
new=$FILE.new
trap 'rm -f "$new"' EXIT
rm -f "$new"
(umask 077; cat > "$new")
[ "$(wc -c < "$new")" = "$BYTES" ]
chown "$OWNER" "$new"
chmod "$MODE" "$new"
check() { runuser -u metad -- metad --config "$new" --check "$@" > /dev/null; }
# Damaged or retired data are no fault of the settings.
[ "$FILE" != /etc/metad/metad.yaml ] || check --data_dir /nonexistent/metad || check 2> /dev/null
sync -f "$new"
mv "$new" "$FILE"
sync -f "$FILE"
