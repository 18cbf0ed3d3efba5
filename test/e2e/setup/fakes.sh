#!/bin/bash
# Stands in for the program that it is called as. $LAB has a folder for each machine, and $MACHINE is the present one.
set -e
name=${0##*/}
echo "$MACHINE $name $*" >> "$LAB/commands"

is_active() { [ -e /etc/metad.pid ] && kill -0 "$(cat /etc/metad.pid)" 2> /dev/null; }
# Like a job of systemd, it goes on when its caller is killed. The file goes, because another process may get the id.
end() {
  is_active || return 0
  setsid --wait sh -c 'kill -$0 $1; while kill -0 $1 2> /dev/null; do sleep 0.05; done; rm -f /etc/metad.pid' "$1" "$(cat /etc/metad.pid)"
}

case $name in
  on)
    # A further address of a machine is a link to its folder.
    export MACHINE=$(basename "$(realpath "$LAB/$1")") HOME=$LAB/$1/home
    exec unshare --mount sh -ec 'cd "$HOME"; mount --bind ../etc /etc; mount --bind ../lib /var/lib; mount --bind ../run /run; exec sh -c "$0"' "$2" ;;
  ssh)
    address=${*: -2:1}
    [ -d "$LAB/$address" ] || { echo "ssh: connect to host $address port 22: No route to host" >&2; exit 255; }
    [ ! -e "$LAB/$address/etc/banner" ] || cat "$LAB/$address/etc/banner" >&2
    [ ! -e "$LAB/$address/etc/forced-command" ] || exec sh "$LAB/$address/etc/forced-command"
    exec on "$address" "${*: -1}" ;;
  sudo)
    [ ! -e /etc/asks-for-password ] || { echo 'sudo: a password is required' >&2; exit 1; }
    shift; exec "$@" ;;
  # It resets PATH, as with ALWAYS_SET_PATH in /etc/login.defs.
  runuser) shift 3; PATH=$LAB/bin:/usr/bin:/bin exec "$@" ;;
  # A package is a text, with its release and its name in the last two lines.
  dpkg-deb)
    case $1$3 in
      --fieldPackage) tail -n 1 "$2" ;;
      --fieldVersion) tail -n 2 "$2" | head -n 1 ;;
      --fieldArchitecture) echo amd64 ;;
      --extract*) mkdir -p "$3/usr/lib/metad/bin"; ln -s "$LAB/bin/metad" "$3/usr/lib/metad/bin" ;;
    esac ;;
  dpkg-query) printf 'metad\t%s\n' "$(cat /etc/metad.release)" ;;
  dpkg)
    case $1 in
      --print-architecture) echo amd64 ;;
      --get-selections) [ ! -e /etc/metad.held ] || printf 'metad\t\thold\n' ;;
      --compare-versions) printf '%s\n' "$2" "$4" | sort --check=quiet --version-sort ;;
    esac ;;
  apt-get)
    package=${*: -1}
    [ -f "$package" ] || package=metad.deb
    dpkg-deb --field "$package" Version > /etc/metad.release
    mkdir -p /etc/metad
    [ -e /etc/metad/metad.yaml ] || cp "$SOURCE/release/debian/metad.yaml" /etc/metad/
    grep -q metad /etc/group || echo 'metad:x:999:' >> /etc/group
    grep -q metad /etc/passwd || echo 'metad:x:999:999::/var/lib/metad:/bin/false' >> /etc/passwd
    if is_active; then systemctl stop metad; systemctl enable metad; fi ;;
  systemctl)
    case $1 in
      cat) [ -d /etc/metad ] || { echo 'No files found for metad.service.' >&2; exit 1; } ;;
      is-active) is_active ;;
      kill) end KILL ;;
      is-enabled) [ ! -e /etc/metad.disabled ] ;;
      stop) end TERM ;;
      disable) touch /etc/metad.disabled; end TERM ;;
      reload) kill -HUP "$(cat /etc/metad.pid)" ;;
      start)
        [ "$2" = metad-backup ] || exit 0
        [ ! -e /etc/sandbox-fault ] || { cat /etc/sandbox-fault >> /etc/backup.log; exit 1; }
        set -a; . /etc/metad/backup.env
        metadctl backup "$TARGET" --recipient "$RECIPIENT" --every "$EVERY" --keep "$KEEP" >> /etc/backup.log 2>&1 ;;
      enable)
        rm -f /etc/metad.disabled
        is_active && exit
        cd /
        # The machines share one network, so they can't all have port 80. No signal parts the node from its file.
        setsid --wait sh -c 'metad --config /etc/metad/metad.yaml --listen $0:8000 >> /etc/metad.log 2>&1 < /dev/null 9>&- &
          echo $! > /etc/metad.pid' "$MACHINE" ;;
    esac ;;
  journalctl) tail -n 3 /etc/backup.log ;;
  metad-gateway)
    [ "$1" = setup ] || exit 0
    mkdir -p /etc/metad-gateway
    sed "s/network: [^,}]*/&, bridge: $4/" "$2" > /etc/metad-gateway/gateway.yaml
    echo 'the gateway runs' ;;
  metad | metadctl)
    if grep -sqx "$OLD_VERSION" /etc/metad.release; then NODE=$OLD_RELEASE/node_modules/.bin/node SOURCE=$OLD_RELEASE
    elif [ "$name" = metadctl ]; then crash=(--import "$SOURCE/test/e2e/setup/crash.mjs"); fi
    # The flag makes a start cheaper, as in harness/script-process.ts.
    exec "$NODE" --min-semi-space-size=16 "${crash[@]}" "$SOURCE/packages/cluster-api/bin/$name.js" "$@" ;;
esac
