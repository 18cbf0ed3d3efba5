import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { install } from './debian.ts';
import { commandsIn } from './document.ts';
import { ROOT } from './shell.ts';
import { Terminals } from './terminals.ts';

// All machines are network namespaces without a way out. The operator's has the switch for the voters and the learner.

/** The namespaces exist only in the mounts of this shell, so their names can't collide with others. */
const NETWORKS = `
  mount -t tmpfs machines /run/netns
  on() { ip netns exec "$@"; }
  ip link add switch up type bridge
  ip address add 10.0.0.9/24 dev switch
  n=0
  for machine in voter-1 voter-2 voter-3 learner; do
    ip netns add $machine
    ip link add $machine up master switch type veth peer name eth0 netns $machine
    ip -n $machine address add 10.0.0.$((++n))/24 dev eth0
    ip -n $machine link set eth0 up
    ip -n $machine link set lo up
  done
  ip netns add guest
  ip -n learner link add guests up type veth peer name eth0 netns guest
  ip -n learner address add 10.0.1.1/24 dev guests
  ip -n guest address add 10.0.1.11/24 dev eth0
  ip -n guest link set eth0 up`;

const FIREWALL = `
  on learner nft 'table inet firewall {
    counter blocked {}
    chain input {
      type filter hook input priority filter
      iifname eth0 ct state established accept
      iifname eth0 meta l4proto tcp counter name blocked
      iifname eth0 drop
    }
  }'`;

const CLUSTER = `
  cd ~ && umask 077
  metadctl cert ca --dir pki
  for token in cluster manage; do openssl rand -hex 32 > pki/$token-token; done
  for n in 1 2 3; do
    metadctl cert node --dir pki --id $n --address 10.0.0.$n
    on voter-$n metad --id $n --data_dir voter-$n --listen_cluster 10.0.0.$n:21001 --listen_manage 10.0.0.$n:9611 \\
      --initial_cluster 1=10.0.0.1:21001,2=10.0.0.2:21001,3=10.0.0.3:21001 \\
      --cluster_token_file pki/cluster-token --manage_token_file pki/manage-token \\
      --tls_cert pki/node-$n.crt --tls_key pki/node-$n.key --tls_ca pki/ca.crt &
  done
  metadctl context add test --endpoints https://10.0.0.1:9611,https://10.0.0.2:9611,https://10.0.0.3:9611 \\
    --ca pki/ca.crt --token_file pki/manage-token
  metadctl context use test
  get() { on $1 curl -fsS --noproxy '*' --connect-timeout 2 "\${@:2}"; }
  patiently=(--retry 60 --retry-delay 1 --retry-all-errors)
  for n in 1 2 3; do get voter-$n "\${patiently[@]}" --cacert pki/ca.crt https://10.0.0.$n:9611/health; done
  metadctl member bootstrap
  metadctl status --wait
  metadctl put /nodes/web-1/role web
  metadctl host add web-1 10.0.1.11
  mkdir learner && cd learner`;

const TWO_COMMANDS = `
  metadctl member invite -o value > invitation
  on learner metad --invitation_file invitation &`;

const CHECKS = `
  say() { printf '\\n= %s\\n' "$*"; }
  blocked() { on learner nft list counter inet firewall blocked | grep -oP 'packets \\K\\d+'; }
  knock() { for n in 1 2 3; do get voter-$n -o /dev/null http://10.0.0.4/favicon.ico -w '%{num_connects} ' || true; done; }
  say "self: $(get guest "\${patiently[@]}" http://10.0.1.1/self)"
  metadctl put /nodes/web-1/role db
  say "after a write: $(get guest 'http://10.0.1.1/self?consistency=linearizable')"
  metadctl status --wait
  metadctl status | sed 's/^/status: /'
  say "packets that the cluster sent in vain: $(blocked)"
  say connections from the voters: $(knock)
  say "the firewall dropped them: $(($(blocked) >= 3))"
  on learner nft flush ruleset
  say without the firewall: $(knock)
  echo finished
  wait`;

async function openTerminals(): Promise<Terminals> {
  const terminals = await Terminals.open();
  onTestFinished(() => terminals.close());
  return terminals;
}

test('two commands make a learner behind a firewall, in a cluster with certificates', async () => {
  await install('nftables', 'openssl');
  const terminals = await openTerminals();
  const script = [NETWORKS, FIREWALL, CLUSTER, TWO_COMMANDS, CHECKS].join('\n');
  await terminals.start(script, '\nfinished\n');
  const log = terminals.logOf(script);
  expect(log.match(/(?<=^= ).*/gm), log).toEqual([
    'self: /node/role\tweb',
    'after a write: /node/role\tdb',
    'packets that the cluster sent in vain: 0',
    'connections from the voters: 0 0 0',
    'the firewall dropped them: 1',
    'without the firewall: 1 1 1',
  ]);
  expect(log.match(/^status: .*/gm)?.join('\n')).toMatch(
    /^status: \d{2,} .* learner +\d+ +\d+ +\d+ +\d+ +\d+\.\d+\.\d+\S* +[\d.]+ ?\w+ +(\d+ ms|-) +\d+% +\d+ +\d+$/m,
  );
});

test("the tour's learner joins after the leader was killed, and leaves when it stops", async () => {
  const terminals = await openTerminals();
  await terminals.start('npm start', 'Ctrl-C stops');
  const [setUp = ''] = commandsIn('docs/guide/try-it.md');
  const invite = commandsIn('README.md').find((block) => block.includes('member invite'));
  const [, read, shown] =
    /^\$ (curl \S+:8083\S+)\n(.*)/m.exec(readFileSync(join(ROOT, 'README.md'), 'utf8')) ?? [];
  await terminals.run(`${setUp} metadctl transfer-leader 3`);
  await terminals.killListener(9613);
  await terminals.run(`${setUp} metadctl put /clusters/shop/release 2.5.0`);
  await terminals.start(`export TMPDIR=~\n${setUp}${invite}`);
  await terminals.untilSuccess(`[ "$(${read})" = '${shown}' ]`);
  await terminals.killListener(8083, 'INT');
  await terminals.untilSuccess(`curl -fs 127.0.0.1:9611/metrics | grep -x 'metad_invited_learners 0'`);
});
