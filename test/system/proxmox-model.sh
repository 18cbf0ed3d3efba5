#!/bin/bash
# A model of how Proxmox VE connects and filters a VM. Installed as `qm`. A VM is the network namespace vmID,
# with one NIC. The facts are from Network.pm of pve-common, Firewall.pm of pve-firewall, proxmox-firewall and qemu-server.
#
# /etc/pve/firewall/backend names the firewall: pve-firewall, proxmox-firewall or none. It filters a VM that has
# /etc/pve/firewall/ID.fw, with the default options and an IP filter. In the model, that file holds only the IP address.
set -euo pipefail
shopt -s nullglob

command=$1 id=$2
config=/etc/pve/nodes/pve/qemu-server/$id.conf
backend=$(cat /etc/pve/firewall/backend)
tap=tap${id}i0

# option ID NAME
option() { sed -n "/^\[/q; s/^$2: //p" /etc/pve/nodes/*/qemu-server/$1.conf; }
# nic ID KEY
nic() { option $1 net0 | tr , '\n' | sed -n "s/^$2=//p"; }

# Prints the id, the MAC address and the IP address of each VM with a filter.
filtered() {
  local file vm
  for file in /etc/pve/firewall/*.fw; do
    vm=$(basename $file .fw)
    [ "$(nic $vm firewall)" != 1 ] || echo $vm $(nic $vm virtio) $(cat $file)
  done
}

# layer3 VERSION: known connections pass before any check of their sender.
layer3() {
  local bridged='-m physdev --physdev-is-bridged' vm mac ip
  echo "-A FORWARD -m conntrack --ctstate INVALID -j DROP
-A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT"
  filtered | while read -r vm mac ip; do
    echo "-N to-$vm
-N from-$vm
-A FORWARD $bridged --physdev-in fwln+ --physdev-out tap${vm}i0 -j to-$vm
-A FORWARD $bridged --physdev-out fwln+ --physdev-in tap${vm}i0 -j from-$vm"
    if [ $1 = 4 ]; then
      echo "-A to-$vm -p udp --sport 67 --dport 68 -j ACCEPT
-A from-$vm -p udp --sport 68 --dport 67 -j RETURN"
    else
      ip=fe80::/10
      printf -- "-A to-$vm -p icmpv6 --icmpv6-type %s -j ACCEPT\n" 133 134 135 136
      echo "-A from-$vm -p icmpv6 --icmpv6-type 134 -j DROP"
    fi
    echo "-A to-$vm -j DROP
-A from-$vm -m mac ! --mac-source $mac -j DROP
-A from-$vm ! -s $ip -j DROP"
  done
}

# IP packets pass before any check of their sender.
layer2() {
  local vm mac ip
  printf -- '-A FORWARD -p %s -j ACCEPT\n' IPv4 IPv6
  filtered | while read -r vm mac ip; do
    echo "-A FORWARD -i tap${vm}i0 -o fwln+ -s ! $mac -j DROP
-A FORWARD -i tap${vm}i0 -o fwln+ -p ARP --arp-ip-src ! $ip -j DROP"
  done
}

# Its priority is 0, so it comes after the bridge family's `filter`. Connection tracking and the inbound policy are left out.
nftables_guests() {
  local vm mac ip
  echo 'table bridge guests { chain out { type filter hook prerouting priority 0'
  echo 'icmp type { destination-unreachable, source-quench, time-exceeded } accept'
  filtered | while read -r vm mac ip; do
    echo "iifname tap${vm}i0 ether saddr != $mac drop
      iifname tap${vm}i0 arp saddr ether != $mac drop
      iifname tap${vm}i0 udp sport 68 udp dport 67 accept
      iifname tap${vm}i0 ip saddr != $ip drop"
  done
  echo '}; }'
}

# restore PROGRAM COMMAND...: replaces a filter table.
restore() {
  { echo '*filter'; [ $backend != pve-firewall ] || "${@:2}"; echo COMMIT; } | $1-restore
}

update_firewall() {
  local calls=0
  [ $backend != pve-firewall ] || calls=1
  sysctl -qw net.bridge.bridge-nf-call-{iptables,ip6tables}=$calls net.ipv4.conf.all.rp_filter=2
  restore iptables layer3 4
  restore ip6tables layer3 6
  restore ebtables layer2
  nft 'table bridge guests; delete table bridge guests'
  [ $backend != proxmox-firewall ] || nftables_guests | nft -f -
}

# join BRIDGE PORT
join() {
  sysctl -qw net.ipv6.conf.$2.disable_ipv6=1
  ip link set $2 master $1 up
}

unplug() {
  ip link set $tap nomaster
  [ -e /sys/class/net/fwbr${id}i0 ] || return 0
  ip link delete fwln${id}i0
  ip link delete fwbr${id}i0
}

# Only proxmox-firewall needs no second bridge. The NIC's flag decides, even if the firewall is off.
plug() {
  if [ "$(nic $id firewall)" = 1 ] && [ $backend != proxmox-firewall ]; then
    ip link add fwbr${id}i0 type bridge
    sysctl -qw net.ipv6.conf.fwbr${id}i0.disable_ipv6=1
    ip link set fwbr${id}i0 up
    ip link add fwln${id}i0 type veth peer name fwpr${id}p0
    join $(nic $id bridge) fwpr${id}p0
    join fwbr${id}i0 fwln${id}i0
    join fwbr${id}i0 $tap
  else
    join $(nic $id bridge) $tap
  fi
}

case $command in
  create) echo "smbios1: uuid=$(cat /proc/sys/kernel/random/uuid)" > $config ;;
  config) cat $config ;;
  template) echo 'template: 1' >> $config ;;
  # clone ID NEW [--name NAME]: a clone keeps everything but the name, the MAC address and the UUID.
  clone)
    mac=$(printf 'BC:24:11:00:%02X:%02X' $(($3 / 256)) $(($3 % 256)))
    uuid=$(cat /proc/sys/kernel/random/uuid)
    {
      echo "name: ${5-Copy-of-VM-$id}"
      sed -E "/^(name|template):/d; s/(..:){5}../$mac/; s/uuid=[^,]*/uuid=$uuid/" $config
    } > ${config%/*}/$3.conf
    ;;
  set)
    sed -i "/^${3#--}:/d" $config
    echo "${3#--}: $4" | sed -E 's/(..:){5}../\U&/' >> $config
    # A running VM keeps its port.
    if [ $3 = --net0 ] && [ -e /sys/class/net/$tap ]; then unplug; plug; fi
    ;;
  start)
    update_firewall
    ip netns add vm$id
    ip link add $tap type veth peer name eth0 address $(nic $id virtio) netns vm$id
    plug
    ip -n vm$id link set eth0 up
    ;;
  # The filter goes with a destroyed VM.
  stop | destroy)
    if [ -e /sys/class/net/$tap ]; then
      ip netns pids vm$id | xargs -r kill
      unplug
      ip link delete $tap
      ip netns delete vm$id
    fi
    [ $command = stop ] || rm -f /etc/pve/nodes/*/qemu-server/$id.conf /etc/pve/firewall/$id.fw
    ;;
  *) exit 2 ;;
esac
