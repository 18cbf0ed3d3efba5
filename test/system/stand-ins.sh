# Functions for the hypervisor of hypervisor.ts. Network namespaces stand in for guests, because they start at once.

# plug NAME BRIDGE PORT MAC [ADDRESS]: adds a machine. With an address, it takes every other one for a neighbour.
plug() {
  ip netns add $1
  ip link add $3 type veth peer name eth0 address $4 netns $1
  ip link set $3 master $2 up
  ip -n $1 link set eth0 up
  if [ -n "${5-}" ]; then
    ip -n $1 address add $5/24 dev eth0
    ip -n $1 route add default dev eth0
  fi
}

# unplug NAME PORT
unplug() {
  ip link delete $2
  ip netns delete $1
}

# on NAME COMMAND...
on() { ip netns exec "$@"; }

# ask NAME [OPTION...]: prints the host name that metad gives the machine.
ask() { on $1 curl -sf --max-time 3 "${@:2}" http://169.254.169.254/latest/meta-data/local-hostname; }

# lease NAME: gets an address and routes by DHCP.
lease() {
  on $1 timeout ${2-60} dhclient -1 -lf $(mktemp) -pf /run/$1.pid eth0 && on $1 dhclient -x -pf /run/$1.pid -sf /bin/true
}

# knock NAME ADDRESS [OPTION...]: sends a few packets to port 80.
knock() { on $1 curl -s --max-time 2 "${@:3}" "http://$2/" > /dev/null || true; }

# sniff NAME MATCH: counts the frames that reach a machine. sniffed NAME: succeeds if there was one.
sniff() {
  on $1 nft "table netdev sniff { chain frames { type filter hook ingress device eth0 priority 0; $2 counter; }; }"
}
sniffed() { [[ $(on $1 nft list table netdev sniff) =~ packets\ [1-9] ]]; }
