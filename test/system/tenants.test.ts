import { describe, expect, onTestFinished, test } from 'vitest';
import { install } from './debian.ts';
import { commandsIn } from './document.ts';
import { Terminals } from './terminals.ts';

// Runs haproxy-networks.cfg unchanged. Each tenant has a router and a machine, in network namespaces without a way out.

/** The namespaces exist only in the mounts of this shell, so their names can't collide with others. */
const NETWORKS = `
  mount -t tmpfs tenants /run/netns
  for tenant in red blue; do
    ip netns add $tenant
    ip netns add $tenant-vm
    ip -n $tenant link add eth0 type veth peer name eth0 netns $tenant-vm
    ip -n $tenant address add 10.0.0.1/24 dev eth0
    ip -n $tenant-vm address add 10.0.0.5/24 dev eth0
    ip -n $tenant link set lo up
    ip -n $tenant link set eth0 up
    ip -n $tenant-vm link set eth0 up
    ip -n $tenant-vm route add 169.254.169.254 via 10.0.0.1
  done`;

const READS = `
  ask() { ip netns exec $1-vm curl -s --noproxy '*' "\${@:3}" "http://169.254.169.254$2"; }
  status() { ask "$@" -w '%{stderr}%{http_code}\\n' 2>&1 > /dev/null | sort -u | xargs; }
  token() { echo "X-Metad-Token: $(ask $1 /latest/api/token -X PUT -H 'X-Metad-Token-TTL-Seconds: 600')"; }
  until ask red /favicon.ico > /dev/null; do sleep 0.1; done
  ask red '/?consistency=linearizable&n=[1-9]' > /dev/null
  red=$(token red) blue=$(token blue)
  echo
  echo "= own: $(ask red /latest/user-data -H "$red"), $(ask blue /latest/user-data -H "$blue")"
  echo "= claimed network: $(ask red /latest/user-data -H "$red" -H 'X-Metad-Network: blue')"
  echo "= other's path: $(status red /nodes/blue-db -H "$red")"
  echo "= other's token: $(status red /self -H "$blue")"
  until [[ $(status red '/favicon.ico?[1-3000]') = *429 ]]; do :; done
  echo "= while red gets 429: $(status blue /self -H "$blue")"
  echo finished
  wait`;

test('two tenants with the same address read only their own data through HAProxy', async () => {
  await install('haproxy');
  const terminals = await Terminals.open();
  onTestFinished(() => terminals.close());
  await terminals.start('npm start', 'Ctrl-C stops');
  for (const tenant of ['red', 'blue']) {
    const host = {
      addresses: [`10.0.0.5@${tenant}`],
      data: { tenant },
      cloudInit: { 'user-data': `for ${tenant}` },
      session: 'required',
    };
    await terminals.untilSuccess(
      `curl -f -X PUT -d '${JSON.stringify(host)}' 127.0.0.1:9611/v1/hosts/${tenant}-db`,
    );
  }
  const [setUp = ''] = commandsIn('examples/proxies/README.md', "## Tenants' networks");
  const script = `${NETWORKS}\n${setUp.trim()} &\n${READS}`;
  await terminals.start(script, 'finished');
  expect(terminals.logOf(script).match(/(?<=^= ).*/gm)).toEqual([
    'own: for red, for blue',
    'claimed network: for red',
    "other's path: 404",
    "other's token: 401",
    'while red gets 429: 200',
  ]);
});

describe('a listener for each tenant', () => {
  const [start = '', routing = ''] = commandsIn('docs/operations/networks.md', '## A listener');

  /** Both tenants have a machine at 192.168.0.5. Returns what they read. */
  async function readsAfter(setUp: string): Promise<string[] | null> {
    await install('nftables', 'procps');
    const terminals = await Terminals.open();
    onTestFinished(() => terminals.close());
    const script = `
      cd; mount -t tmpfs tenants /run/netns
      ip address add 10.0.0.1/32 dev lo
      for link in red,eth1 blue,eth2; do
        tenant=\${link%,*}
        ip netns add $tenant
        ip link add \${link#*,} type veth peer name eth0 netns $tenant
        ip -n $tenant address add 192.168.0.5/24 dev eth0
        ip -n $tenant link set eth0 up
      done
      ${setUp}
      ${start.trim().replace('…', '--id 1')} &
      metadctl status --wait
      for tenant in red blue; do
        metadctl put /nodes/$tenant-db/tenant $tenant
        metadctl host add $tenant-db 192.168.0.5@$tenant
      done
      ask() {
        ip netns exec $1 curl -s --noproxy '*' --max-time 5 "http://$2/self/node/tenant?consistency=linearizable" || echo nothing
      }
      echo "= red: $(ask red 192.168.0.251)"
      echo "= blue: $(ask blue 192.168.0.252)"
      # A tenant needs no ARP to send to any address of the node.
      ip -n red neighbour replace 192.168.0.252 lladdr $(cat /sys/class/net/eth1/address) dev eth0
      nft 'table ip seen { chain in { type filter hook input priority 10; iifname eth1 ip daddr 192.168.0.252 counter; }; }'
      echo "= red at blue's listener: $(ask red 192.168.0.252), $(nft list table ip seen | grep 'packets 0' > /dev/null && echo dropped || echo accepted)"
      echo finished
      wait`;
    await terminals.start(script, 'finished');
    return terminals.logOf(script).match(/(?<=^= ).*/gm);
  }

  test('with one routing table, a tenant gets no response, and the other reaches its listener', async () => {
    const plain = `
      ip address add 192.168.0.251/24 dev eth1; ip link set eth1 up
      ip address add 192.168.0.252/24 dev eth2; ip link set eth2 up
      sysctl -w net.ipv4.conf.{all,eth1,eth2}.rp_filter=0`;
    expect(await readsAfter(plain)).toEqual([
      'red: red',
      'blue: nothing',
      "red at blue's listener: blue, accepted",
    ]);
  });

  test.each([0, 1])(
    'with the routing of the page and rp_filter=%i, each reads only its own data',
    async (mode) => {
      expect(
        await readsAfter(`sysctl -w net.ipv4.conf.{all,eth1,eth2}.rp_filter=${mode}\n${routing}`),
      ).toEqual(['red: red', 'blue: blue', "red at blue's listener: nothing, dropped"]);
    },
  );
});
