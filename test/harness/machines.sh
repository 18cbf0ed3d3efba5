# Functions for scripts on the test's hypervisor. A network namespace stands in for each machine, and by default a veth for its tap.

# on NAME COMMAND...
on() { nsenter --net=/run/netns/$1 "${@:2}"; }

# veth_cable NAME BRIDGE TAP MAC: connects a machine's eth0 to a bridge.
veth_cable() { ip link add $3 address fe:${4#*:} master $2 up type veth peer name eth0 address $4 netns $1; }

# tap_cable NAME BRIDGE TAP MAC: the same with a real tap. A process holds it and copies its frames, as QEMU does.
tap_cable() {
  on $1 perl -e '
    my ($TUNSETIFF, $TAP_WITHOUT_HEADER, @ends) = (0x400454ca, 0x1002);
    open($ends[0], "+<&=3") and open($ends[1], "+<", "/dev/net/tun") or die $!;
    ioctl($_, $TUNSETIFF, my $request = pack("Z16 S x22", shift, $TAP_WITHOUT_HEADER)) or die $! for @ends;
    exit if fork;
    close STDOUT; close STDERR;
    my ($from, $to) = fork ? @ends : reverse @ends;
    syswrite($to, $_) while sysread($from, $_, 65536)' $3 eth0 3<> /dev/net/tun < /dev/null
  ip -n $1 link set eth0 address $4
  ip link set $3 address fe:${4#*:} master $2 up
}

# [CABLE=tap] plug NAME BRIDGE TAP MAC ADDRESS: adds a machine that takes every address for a neighbour.
plug() {
  ip netns add $1
  on $1 bash -c 'echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad'
  ${CABLE-veth}_cable "$@"
  printf '%s\n' 'link set eth0 up' "address add $5/24 dev eth0" 'route add default dev eth0' | ip -n $1 -batch -
}

# define NAME TAP MAC [ELEMENTS [DEVICES]]: writes the status file of a running domain, as libvirt does.
define() {
  mkdir -p /run/libvirt/qemu
  cat > /run/libvirt/qemu/$1.xml.new << END
<domstatus state='running' pid='1'><domain type='kvm'><name>$1</name>${4-}<devices>${5-}
  <interface type='bridge'><mac address='$3'/><target dev='$2'/></interface>
</devices></domain></domstatus>
END
  mv /run/libvirt/qemu/$1.xml{.new,}
}

# boot NAME BRIDGE TAP MAC ADDRESS: starts a VM of libvirt.
boot() { plug "$@"; define $1 $3 $4; }

# destroy NAME TAP
destroy() {
  ip link delete $2
  ip netns pids $1 | xargs -r kill || true
  ip netns delete $1
  rm -f /run/libvirt/qemu/$1.xml
}

# ask NAME [OPTION...]: prints the name in the data that the machine gets.
ask() { on $1 curl -sSf --max-time 30 "${@:2}" http://169.254.169.254/self/node/name; }

# poll NAME [OPTION...]: waits in the background for a change of the host's secret. /run/NAME.poll then has the result.
poll() {
  local url=http://169.254.169.254/self/node/secret version
  version=$(on $1 curl -sSf --max-time 30 -o /dev/null -w '%header{x-metad-version}' "$url?consistency=linearizable")
  rm -f /run/$1.poll
  {
    on $1 curl -sf "${@:2}" "$url?wait=true&timeout=600&prev_version=$version" > /run/$1.part || printf ended > /run/$1.part
    mv /run/$1.part /run/$1.poll
  } &> /dev/null &
}

# send NAME FRAME...: sends frames that are given in hexadecimal.
send() {
  on $1 perl -e 'socket(S, 17, 3, 0) or die $!; $to = pack("S n i x12", 17, 0, shift); send(S, pack("H*", $_), 0, $to) or die $! for @ARGV' \
    $(ip -n $1 -o link show eth0 | cut -d: -f1) "${@:2}"
}

# listen NAME: begins a new record of the frames that reach a machine. heard NAME: prints their source MAC addresses.
listen() {
  on $1 nft 'flush ruleset; table netdev record {
    set sources { type ether_addr; flags dynamic; }
    chain frames { type filter hook ingress device eth0 priority 0; add @sources { ether saddr }; }
  }'
}
heard() { on $1 nft list set netdev record sources; }

# sniff NAME MATCH: counts the frames that reach a machine. sniffed NAME: prints their number.
sniff() {
  on $1 nft "flush ruleset; table netdev sniff { chain frames { type filter hook ingress device eth0 priority 0; $2 counter; }; }"
}
sniffed() { on $1 nft list table netdev sniff | grep -oP 'packets \K\d+'; }

# hang FOLDER: covers it with a file system whose server never answers. unhang FOLDER: fails the waiting calls, and uncovers it.
hang() {
  { mount -i -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0 hung $1; sleep infinity & echo $! > /run/${1//\//_}.pid; } 9<> /dev/fuse &> /dev/null
}
unhang() { umount -lc $1; kill $(< /run/${1//\//_}.pid); }
