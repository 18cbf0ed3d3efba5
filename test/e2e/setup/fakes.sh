#!/bin/bash
# Stands in for the program that it is called as. $LAB has a folder for each machine, and $MACHINE is the present one.
set -e
name=${0##*/}
echo "$MACHINE $name $*" >> "$LAB/commands"

is_active() { [ -e /etc/metad.pid ] && kill -0 "$(cat /etc/metad.pid)" 2> /dev/null; }

case $name in
  on)
    export MACHINE=$1 HOME=$LAB/$1/home
    exec unshare --mount sh -ec 'cd "$HOME"; mount --bind ../etc /etc; mount --bind ../lib /var/lib; exec sh -c "$0"' "$2" ;;
  ssh)
    address=${*: -2:1}
    [ -d "$LAB/$address" ] || { echo "ssh: connect to host $address port 22: No route to host" >&2; exit 255; }
    exec on "$address" "${*: -1}" ;;
  sudo)
    [ ! -e /etc/asks-for-password ] || { echo 'sudo: a password is required' >&2; exit 1; }
    shift; exec "$@" ;;
  runuser) shift 3; exec "$@" ;;
  dpkg-deb) tail -n 1 "$2" ;;
  apt-get)
    mkdir -p /etc/metad
    cp "$SOURCE/release/debian/metad.yaml" /etc/metad/
    echo 'metad:x:999:' >> /etc/group
    echo 'metad:x:999:999::/var/lib/metad:/bin/false' >> /etc/passwd ;;
  systemctl)
    case $1 in
      cat) [ -d /etc/metad ] || { echo 'No files found for metad.service.' >&2; exit 1; } ;;
      is-active) is_active ;;
      kill) kill -9 "$(cat /etc/metad.pid)"; while is_active; do sleep 0.05; done ;;
      enable)
        is_active && exit
        # The machines share one network, so they can't all have port 80.
        setsid metad --config /etc/metad/metad.yaml --listen 127.0.0.1:0 >> /etc/metad.log 2>&1 < /dev/null &
        echo $! > /etc/metad.pid ;;
    esac ;;
  metad-gateway)
    [ "$1" = setup ] || exit 0
    mkdir -p /etc/metad-gateway
    sed "s/network: [^,}]*/&, bridge: $4/" "$2" > /etc/metad-gateway/gateway.yaml
    echo 'the gateway runs' ;;
  metad) exec "$NODE" "$SOURCE/packages/cluster-api/bin/metad.js" "$@" ;;
  metadctl) exec "$NODE" --import "$SOURCE/test/e2e/setup/crash.mjs" "$SOURCE/packages/cluster-api/bin/metadctl.js" "$@" ;;
esac
