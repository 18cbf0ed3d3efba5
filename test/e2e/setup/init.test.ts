import { expect, test } from 'vitest';
import { LONG_ONLY } from '../../runner/skips.ts';
import { Lab, NEEDS_ROOT, OPERATOR } from './lab.ts';

const NODES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const INIT = `metadctl init ${NODES.join(' ')}`;
const LONG = { ...NEEDS_ROOT, ...LONG_ONLY, timeout: 1_200_000 };
const WIPE = 'systemctl kill; rm -r /var/lib/metad';

async function expectThreeVoters(lab: Lab): Promise<void> {
  const status = await lab.ok(OPERATOR, 'metadctl status --wait');
  expect(status.match(/ (leader|follower) /g)).toHaveLength(3);
}

function refusal(text: RegExp, code = 4): unknown {
  return { code, output: expect.stringMatching(text) };
}

test(
  'init makes three voters with sudo, also if it was killed while they founded the cluster',
  NEEDS_ROOT,
  async () => {
    const lab = await Lab.open('10.0.0.1');
    const init = `${INIT} --ssh admin --package metad.deb`;
    const killed = await lab.crash(OPERATOR, init, /after cluster.json founded_on/);
    expect(killed.match(/\S+(?=: installed the package)/g)).toEqual(['10.0.0.2', '10.0.0.3']);
    expect(await lab.ok(OPERATOR, INIT)).toMatch(
      /with 3 voters\n+Console: https:\/\/10\.0\.0\.1:9611\/console\/\n/,
    );
    await expectThreeVoters(lab);

    expect(await lab.ok('10.0.0.2', 'cd /etc/metad; stat -c "%n %U:%G %a" *')).toBe(`ca.crt metad:metad 644
cluster-token metad:metad 600
manage-token metad:metad 600
metad.yaml root:metad 640
node-2.crt metad:metad 644
node-2.key metad:metad 600
`);
    expect(await lab.ok(OPERATOR, 'find pki -perm /077 ! -name "*.crt"')).toBe('');
    expect(lab.read('commands')).toContain('-l admin 10.0.0.3 sudo -n sh');
    for (const secret of ['cluster-token', 'manage-token'])
      expect(lab.read('commands')).not.toContain(lab.read(OPERATOR, 'home/pki', secret).trim());
    expect(await lab.run(OPERATOR, `mkdir other; cd other; ${INIT} --ssh admin`)).toEqual(
      refusal(/the context prod exists.* use the keys in \S+\/home\/pki\./),
    );
  },
);

test('init writes nothing if a machine is not ready', NEEDS_ROOT, async () => {
  const lab = await Lab.open();
  await lab.ok('10.0.0.2', 'touch /etc/asks-for-password');
  await lab.ok(OPERATOR, 'sed s/metad/metad-gateway/ metad.deb > ../gateway.deb');
  const faults = {
    '10.0.0.1 --ssh root --package ../gateway.deb': /--package is metad-gateway, not metad/,
    '10.0.0.33 --ssh root': /10\.0\.0\.33: ssh: connect.*\nMake sure that "ssh root@10\.0\.0\.33" works/,
    '10.0.0.2 --ssh admin': /a password is required\nadmin needs sudo without a password/,
    '10.0.0.1 --ssh root': /10\.0\.0\.1 does not have the metad Debian package/,
  };
  for (const [args, fault] of Object.entries(faults))
    expect((await lab.run(OPERATOR, `metadctl init ${args}`)).output).toMatch(fault);
  expect(await lab.ok(OPERATOR, 'ls -A')).toBe('metad.deb\nold.deb\n');
});

test('a new node on Proxmox leaves port 80 free, unless the operator chooses it', LONG, async () => {
  const machines = [...NODES, '10.0.0.4'];
  const lab = await Lab.open(...machines);
  const init = 'metadctl init 10.0.0.1 10.0.0.2 --ssh root';
  for (const machine of machines.slice(1)) await lab.ok(machine, 'mkdir /etc/pve');
  expect((await lab.ok(OPERATOR, init)).match(/\S+(?=: the metadata port is :8080)/g)).toEqual(['10.0.0.2']);
  // This node has port 80 already, like one of release 0.7.0.
  await lab.ok('10.0.0.1', 'mkdir /etc/pve');
  expect(await lab.ok(OPERATOR, init)).not.toMatch(/8080|differs/);
  await lab.ok(OPERATOR, 'metadctl cluster add-learner 10.0.0.3');
  await lab.ok(OPERATOR, 'metadctl init --add 10.0.0.4 --ssh root --listen :80');
  const ports = machines.map((one) => /^listen: "(.*)"/m.exec(lab.read(one, 'etc/metad/metad.yaml'))?.[1]);
  expect(ports).toEqual([undefined, ':8080', ':8080', ':80']);
});

test('init completes after a crash at each of its steps, here or on a machine', LONG, async () => {
  const lab = await Lab.open();
  const steps = await lab.despiteCrashes(OPERATOR, `${INIT} --ssh root --package metad.deb`, /./);
  expect(steps.length).toBeGreaterThan(100);
  await expectThreeVoters(lab);
  for (const node of NODES) expect(lab.read(node, 'etc/metad.log').match(/metad is up/g)).toHaveLength(1);
});

test('init --add completes after a crash at each of its steps', LONG, async () => {
  const lab = await Lab.open(...NODES);
  await lab.ok(OPERATOR, 'metadctl init 10.0.0.1 --ssh root');
  await lab.despiteCrashes(OPERATOR, 'metadctl init --add 10.0.0.2 10.0.0.3 --ssh root', /^10\.0\.0\.9 /);
  await expectThreeVoters(lab);
});

test(
  'without SSH, the files make the cluster; after metadctl member bootstrap, init never founds it again',
  LONG,
  async () => {
    const lab = await Lab.open(...NODES);
    expect(await lab.ok(OPERATOR, INIT)).toContain(
      'pki/setup-3.yaml to 10.0.0.3\nThen run this command again.',
    );
    expect(await lab.run(OPERATOR, INIT)).toEqual(refusal(/node 1 does not respond/, 5));
    const setup = (id: number): string => `metadctl setup ${lab.path(OPERATOR, `home/pki/setup-${id}.yaml`)}`;
    for (const [at, node] of NODES.entries()) await lab.ok(node, setup(at + 1));
    expect(await lab.run('10.0.0.1', setup(2))).toEqual(
      refusal(/is node 1 of the cluster, but the file is for node 2/),
    );
    await lab.ok(OPERATOR, 'metadctl member bootstrap');
    await expectThreeVoters(lab);
    for (const node of NODES) await lab.ok(node, WIPE);
    expect(await lab.run(OPERATOR, `${INIT} --ssh root`)).toEqual(
      refusal(/was already bootstrapped with these keys/),
    );
  },
);

test('init founds no second cluster, whatever is lost', LONG, async () => {
  const lab = await Lab.open(...NODES);
  const init = `${INIT} --ssh root`;
  await lab.ok(OPERATOR, `${init} && metadctl put /kept yes`);

  // Another workstation has neither the keys nor the context.
  const elsewhere = `mkdir other; cd other; METADCTL_CONFIG=contexts ${init}`;
  expect(await lab.run(OPERATOR, elsewhere)).toEqual(
    refusal(/10\.0\.0\.1: this machine has the keys.* of another node/),
  );
  expect(await lab.ok(OPERATOR, 'ls -A other')).toBe('');

  await lab.ok('10.0.0.2', 'systemctl kill; rm -r /etc/metad/*');
  expect(await lab.ok(OPERATOR, init)).toContain('with 3 voters');

  await lab.ok('10.0.0.3', WIPE);
  expect(await lab.run(OPERATOR, init)).toEqual(refusal(/node 3 has an empty data.* cluster replace 3/));
  expect(await lab.run(OPERATOR, 'metadctl init --add 10.0.0.3')).toEqual(
    refusal(/node 3 has an empty data/),
  );
  await lab.ok(OPERATOR, 'metadctl member replace 3 3 10.0.0.3:21001 && metadctl member remove 3');
  expect(await lab.run(OPERATOR, init)).toEqual(refusal(/no node at 10\.0\.0\.3\..* init --add 10\.0\.0\.3/));
  await lab.ok(OPERATOR, 'metadctl init --add 10.0.0.3 --ssh root');
  await expectThreeVoters(lab);
  expect(await lab.ok(OPERATOR, 'metadctl get /kept -o value')).toBe('yes\n');

  for (const node of NODES) {
    await lab.ok(node, 'systemctl kill');
    lab.reinstall(node);
  }
  const anew = `${init} --package metad.deb`;
  expect(await lab.run(OPERATOR, `${anew} --dir third --context third`)).toEqual(
    refusal(/is a node of the context prod/),
  );
  expect(await lab.run(OPERATOR, anew)).toEqual(refusal(/was already bootstrapped with these keys/));
  expect(await lab.run(OPERATOR, `rm pki/cluster.json; ${anew}`)).toEqual(
    refusal(/has the tokens of an existing cluster/),
  );
});

test('two runs at once make one cluster, and each failure says what to do', LONG, async () => {
  const lab = await Lab.open('10.0.0.1', '10.0.0.2');
  const init = 'metadctl init 10.0.0.1 --ssh root';
  const [first, second] = await Promise.all([lab.ok(OPERATOR, init), lab.ok(OPERATOR, init)]);
  expect(first).toContain(/the cluster \S+ is ready/.exec(second)?.[0]);
  expect((await lab.run('10.0.0.1', 'metadctl status')).output).toContain(
    'Run metadctl on the machine where you ran init',
  );

  const add = 'metadctl init --add 10.0.0.2 --ssh root';
  await lab.ok(OPERATOR, 'metadctl init --add 10.0.0.2');
  await lab.ok(OPERATOR, `sed -i 's/^  id: 2/&\\n  listen: 10.0.0.1:9611/' pki/setup-2.yaml`);
  expect((await lab.run(OPERATOR, add)).output).toContain('as in --listen :8080');
  // For the leader, another port is like a firewall.
  await lab.ok(OPERATOR, `sed -i '/ listen: /d; s/:21001/:21002/' pki/setup-2.yaml`);
  expect(await lab.run(OPERATOR, add)).toEqual(
    refusal(
      /new nodes are running, but .*\nCheck that this machine can reach .* each other on port 21001/,
      5,
    ),
  );
});

test('a node may have a host name', LONG, async () => {
  const lab = await Lab.open('10.0.0.1');
  await lab.ok(OPERATOR, 'metadctl init ONE.example.');
  await lab.ok(
    '10.0.0.1',
    `sed -i s/10.0.0.1/127.0.1.1/ /etc/hosts; metadctl setup ${lab.path(OPERATOR, 'home/pki/setup-1.yaml')}`,
  );
  expect(await lab.ok(OPERATOR, 'metadctl init one.example && metadctl status')).toMatch(
    /one\.example:21001 +leader/,
  );
});

test('--add grows a cluster that has no record of init, and takes no id that was in use', LONG, async () => {
  const lab = await Lab.open(...NODES);
  await lab.ok(OPERATOR, 'metadctl init 10.0.0.1 --ssh root && rm pki/cluster.json pki/setup-*');
  await lab.ok(OPERATOR, 'metadctl cert node --dir pki --id 7 --address 10.0.0.77');
  expect(await lab.ok(OPERATOR, 'cd /; metadctl init --add 10.0.0.2 --ssh root')).toContain('node 8 votes');
});
