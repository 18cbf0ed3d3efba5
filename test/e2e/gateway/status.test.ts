import { generateKeyPairSync } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const [VOTERS, LEARNER] = [[1, 2, 3], 4];
const NIC = '52:54:00:00:00:13@red';

const cluster = useCluster();
const tls = await writeManageCertificate(cluster.scratch('tls'));
const manage = (node = 1) => cluster.client([node]);

async function addGateway(name: string): Promise<TestGateway> {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  await manage().gateways.add(name, { networks: ['red'], publicKey: pem });
  const gateway = await TestGateway.withKey(privateKey);
  onTestFinished(() => gateway.hangUp());
  return gateway;
}

/** Returns a function that stops the gateway. */
function run(gateway: TestGateway, node: number, report: object = {}): () => void {
  // A probe fails while its node is down.
  const timer = setInterval(
    () => gateway.report(cluster.node(node).ports.manage, report).catch(() => null),
    250,
  );
  onTestFinished(() => clearInterval(timer));
  return () => clearInterval(timer);
}

async function verdictsAt(node: number): Promise<Record<string, string>> {
  const { gateways } = await manage(node).gateways.status();
  return Object.fromEntries(
    gateways.map(({ name, state, problems }) => [
      name,
      [state, ...problems.map(({ kind }) => kind)].join(' '),
    ]),
  );
}

async function untilAllShow(verdicts: Record<string, string>): Promise<void> {
  for (const node of VOTERS) await expect.poll(() => verdictsAt(node), { timeout: 60_000 }).toEqual(verdicts);
}

test('each voter knows the gateways, also after a restart of all nodes', async () => {
  for (const node of VOTERS) await cluster.add(node, ...tls.flags);
  await cluster.form(3);
  const invitation = await metadctlOk('member', 'invite', '-o', 'value', ...cluster.endpoints(1));
  await cluster.addInvited(LEARNER, invitation.trim(), ...tls.flags);
  await cluster.start(LEARNER);
  await manage().hosts.put('web', { addresses: [], macs: [NIC] });
  const vms = [{ nic: NIC, name: 'web-vm', uuid: '' }];
  const mac = '52:54:00:00:00:99';
  const withDb = await manage().hosts.put('db', { addresses: [], macs: [`${mac}@blue`] });
  const unserved = [{ tap: 'tap7', mac, network: '', name: 'db-vm', state: 'ignored', reason: 'no network' }];
  const stop = run(await addGateway('dying'), 2);
  run(await addGateway('remote'), LEARNER, { vms, unserved, guard: false });
  run(await addGateway('removed'), 3);
  await addGateway('spare');
  await addGateway('parked');
  await manage().gateways.remove('removed');
  await cluster.converged(VOTERS);
  const version = await cluster.version(1);

  await manage(2).gateways.setOff('parked', true);
  const lasting = { remote: 'up unguarded unserved', removed: 'refused key', spare: 'new', parked: 'off' };
  await untilAllShow({ ...lasting, dying: 'up' });
  expect((await manage(3).gateways.show('remote')).nics).toMatchObject([
    { vm: 'web-vm', host: 'web' },
    { vm: 'db-vm' },
  ]);
  stop();
  await untilAllShow({ ...lasting, dying: 'silent silent' });
  expect(
    await metadctl(
      'rollout',
      `${withDb.version}`,
      '--active',
      '5s',
      '--timeout',
      '1s',
      ...cluster.endpoints(1),
    ),
  ).toMatchObject({
    code: 1,
    output: expect.stringMatching(/^unknown +db .*the gateway remote does not serve its VM/m),
  });

  await cluster.kill9(...VOTERS, LEARNER);
  for (const node of [...VOTERS, LEARNER]) cluster.launch(node);
  await waitUntil(async () => (await verdictsAt(1)).dying === 'unknown', 'node 1 to give the gateways time');
  await untilAllShow({ ...lasting, dying: 'silent silent' });
  const { text } = await cluster.manage(1, 'GET', '/metrics');
  expect(text).toContain('metad_gateway_problems{problem="silent"} 1\n');
  expect(text).toContain('metad_gateways{state="off"} 1\n');
  expect(await cluster.version(1)).toBe(version);

  await cluster.kill9(2, 3);
  const { gateways, unresponsive } = await manage().gateways.status();
  expect([gateways.length, unresponsive.map(({ node }) => node)]).toEqual([5, [2, 3]]);
});
