#!/bin/bash
# Loads rules.nft, and pins the port of each running VM to the addresses that BRIDGE.conf reserves for its NIC.
# The hypervisor's configuration tells which NIC is behind a port. Nothing that a guest sends is believed.
# metad-guests@.service runs this script. So do libvirt and Proxmox, as a hook, whenever a VM has started.
set -euo pipefail
shopt -s nullglob inherit_errexit
PATH=/usr/sbin:/usr/bin:/sbin:/bin

# A hook gets the VM and the phase.
case ${2-} in '' | started | post-start) ;; *) exit 0 ;; esac

MAC='[0-9a-f]{2}(:[0-9a-f]{2}){5}'
IP='[0-9]+(\.[0-9]+){3}'

# reservations FILE: prints "MAC IP" for each address.
reservations() {
  sed -nE "s/^\s*(dhcp-host|#address)=($MAC),(.*,)?($IP)(,.*|\s.*)?$/\L\2 \5/Ip" "$1"
}

# proxmox_mac VM NIC: prints nothing for a container. During a migration, the file is still in the folder of the other node.
proxmox_mac() {
  # Snapshots and pending changes follow in sections.
  sed -nE "/^\[/q; s/^net$2: (.*,)?[a-z0-9_-]+=($MAC)(,.*)?$/\L\2/Ip" /etc/pve/nodes/*/qemu-server/"$1".conf /dev/null
}

# pin PORT BRIDGE MAC IP: prints commands for nft. A port can vanish at any time.
pin() {
  local index
  read -r index 2> /dev/null < "/sys/class/net/$1/ifindex" || return 0
  echo "add element bridge metad ports { $index }"
  echo "add element bridge metad namespaces { $index . \"md-$2\" }"
  echo "add element bridge metad macs { $index . $3 }"
  echo "add element bridge metad addresses { $index . $4 }"
}

# pin_port PORT BRIDGE RESERVATIONS
pin_port() {
  local tap=$1 nic mac ip
  if [[ $1 =~ ^(tap|fwpr)([0-9]+)[ip]([0-9]+)$ && -d /etc/pve/nodes ]]; then
    # With pve-firewall, the VM's own port is on a second bridge.
    tap=tap${BASH_REMATCH[2]}i${BASH_REMATCH[3]}
    nic=$(proxmox_mac "${BASH_REMATCH[2]}" "${BASH_REMATCH[3]}")
  else
    # libvirt gives a port the MAC address of the NIC, with fe as its first byte.
    read -r nic 2> /dev/null < "/sys/class/net/$1/address" || return 0
  fi
  while read -r mac ip; do
    [[ $mac && ($nic = "$mac" || $nic = "fe:${mac#*:}") ]] || continue
    pin "$1" "$2" "$mac" "$ip"
    [[ $tap = "$1" ]] || pin "$tap" "$2" "$mac" "$ip"
  done <<< "$3"
}

# Of two simultaneous runs, the one that has seen less must not finish last.
exec 9> /run/metad-guests.lock
flock 9

commands=$(
  echo 'include "/etc/metad-guests/rules.nft"'
  printf 'flush set bridge metad %s\n' ports namespaces macs addresses
  for file in /etc/metad-guests/*.conf; do
    bridge=$(basename "$file" .conf)
    reserved=$(reservations "$file")
    for port in "/sys/class/net/$bridge"/brif/*; do pin_port "${port##*/}" "$bridge" "$reserved"; done
  done
)
# One transaction: no frame meets half of the rules.
nft -f - <<< "$commands"
