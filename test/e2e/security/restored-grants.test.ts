import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { askToken, keySetOf, tokenFrom, verified } from '../../harness/identity-verifier.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// After a backup, a gateway's key is revoked, an address gets a new owner, and a VLAN and its network pass to another
// tenant. Then the backup is restored. The tests build on each other.

const [OLD, RESTORED, JOINED, INVITED, SECOND] = [1, 2, 3, 4, 5];
const [ADDRESS, NIC, SECRET] = ['10.0.0.5', '52:54:00:00:00:13@lan', '/self/node/secret'];
const HELD = { status: 503, text: expect.stringContaining('metadctl confirm-restore') };

const cluster = useCluster();
const files = cluster.scratch('files');
const [backup, heldBackup] = [join(files, 'backup'), join(files, 'held.backup')];
const tls = await writeManageCertificate(cluster.scratch('tls'));
let [stolen, kept]: TestGateway[] = [];

const port = (id: number) => cluster.node(id).ports.manage;
const words = (id: number, line: string) => [
  ...line.split(' '),
  ...['--endpoints', `https://127.0.0.1:${port(id)}`, '--ca', tls.ca],
];
const ctl = (id: number, line: string) => metadctlOk(...words(id, line));
const askGateway = (gateway: TestGateway | undefined, id: number) =>
  gateway?.ask(port(id), { nic: NIC, path: SECRET });
const untilServed = (id: number) =>
  waitUntil(async () => (await cluster.metadata(id, SECRET, ADDRESS)).status === 200, `node ${id} to serve`);

async function addGateway(name: string): Promise<TestGateway> {
  const file = join(files, `${name}.yaml`);
  await ctl(OLD, `gateway add ${name} --out ${file} --network lan=br0 --managed-bridges br1`);
  return TestGateway.fromFile(file);
}

async function addHost(id: number, name: string): Promise<void> {
  await cluster.client([id]).hosts.put(name, { addresses: [ADDRESS], identity: { audiences: ['vault'] } });
  await ctl(id, `put /nodes/${name}/secret ${name}`);
}

async function makeLaterChanges(id: number): Promise<void> {
  await ctl(id, 'gateway remove stolen --yes');
  await cluster.client([id]).hosts.delete('previous');
  await addHost(id, 'next');
  await ctl(id, 'network set dmz --tenant blue');
  await ctl(id, 'gateway assign kept --network blue=br1:20 --force --yes');
}

async function expectHeld(id: number): Promise<void> {
  for (const path of [SECRET, '/', `${SECRET}?wait=true`, '/latest/user-data'])
    expect(await cluster.metadata(id, path, ADDRESS), path).toMatchObject(HELD);
  expect(await cluster.metadata(id, SECRET, ADDRESS, { Accept: 'text/event-stream' })).toMatchObject(HELD);
  expect(await askToken(cluster, id, ADDRESS)).toMatchObject(HELD);
  for (const gateway of [stolen, kept]) {
    expect(await askGateway(gateway, id)).toMatchObject(HELD);
    expect(await gateway?.probe(port(id))).toMatchObject(HELD);
  }
  expect(await cluster.manage(id, 'GET', '/ready')).toMatchObject({ status: 200 });
}

async function restoreByHand(id: number, file: string): Promise<string> {
  await cluster.add(id, ...tls.flags);
  const { dataDir, addr } = cluster.node(id);
  return metadctlOk('restore', file, '--data_dir', dataDir, '--id', `${id}`, '--advertise_cluster', addr);
}

beforeAll(async () => {
  await cluster.add(OLD, ...tls.flags);
  await cluster.form(1);
  await ctl(OLD, 'identity setup --issuer https://id.example.com');
  await addHost(OLD, 'previous');
  await cluster.client([OLD]).hosts.put('vm', { addresses: [], macs: [NIC] });
  await ctl(OLD, 'put /nodes/vm/secret password');
  await ctl(OLD, 'network set dmz --tenant red');
  [stolen, kept] = [await addGateway('stolen'), await addGateway('kept')];
  await ctl(OLD, 'gateway assign kept --network dmz=br1:20');
  expect(await askGateway(stolen, OLD)).toMatchObject({ status: 200, text: 'password' });
  await ctl(OLD, `backup ${backup}`);
  await makeLaterChanges(OLD);
  await cluster.kill9(OLD);
});

afterAll(() => {
  for (const gateway of [stolen, kept]) gateway?.hangUp();
});

test('a restored cluster serves no guest and no gateway, not even after a restart or with serve-stale', async () => {
  expect(await restoreByHand(RESTORED, backup)).toContain('until you run metadctl confirm-restore');
  await cluster.start(RESTORED);
  await expectHeld(RESTORED);
  await cluster.kill9(RESTORED);
  cluster.serveStale(RESTORED);
  await cluster.start(RESTORED);
  await expectHeld(RESTORED);
  await waitUntil(() => cluster.process(RESTORED).log.includes('metadctl confirm-restore'), 'the warning');
});

test('members and invited learners can join, and refuse too', async () => {
  await cluster.add(JOINED, ...tls.flags);
  cluster.launch(JOINED, '--standby');
  const invitation = await ctl(RESTORED, 'member invite --tokens -o value');
  // An invited learner is not trusted to confirm.
  await cluster.addInvited(INVITED, invitation.trim(), ...tls.flags, '--trust_backup');
  await Promise.all([cluster.start(INVITED), cluster.listening(JOINED)]);
  await ctl(RESTORED, `member add ${JOINED} ${cluster.node(JOINED).addr} --learner`);
  await cluster.ready(JOINED);
  for (const id of [JOINED, INVITED]) await expectHeld(id);
});

test('health, status and explain name the command, and that shows the old grants before it asks', async () => {
  expect(await metadctl(...words(RESTORED, 'check health'))).toEqual({
    code: 1,
    output: expect.stringMatching(/FAILED +restore: .*\n.*metadctl confirm-restore/),
  });
  for (const line of ['status --wait', 'explain previous'])
    expect(await ctl(RESTORED, line)).toContain('metadctl confirm-restore');
  const preview = await ctl(JOINED, 'confirm-restore --dry-run');
  for (const part of [
    /last write .* ago/,
    /2 hosts/,
    /\n +stolen \w{12}/,
    /dmz, of the tenant red/,
    /id\.example/,
  ])
    expect(preview).toMatch(part);
  expect(await metadctl(...words(RESTORED, 'confirm-restore'))).toMatchObject({ code: 2 });
  await expectHeld(RESTORED);
  await ctl(RESTORED, `backup ${heldBackup}`);
});

test('the lost changes can be repeated before the confirmation, and only they take effect', async () => {
  await makeLaterChanges(RESTORED);
  expect(await cluster.metadata(RESTORED, SECRET, ADDRESS)).toMatchObject(HELD);
  const output = await ctl(JOINED, 'confirm-restore --yes');
  expect(output).toMatch(/1 gateway key,.*dmz, of the tenant blue.*Confirmed/s);
  for (const id of [RESTORED, JOINED, INVITED]) {
    await untilServed(id);
    expect(await cluster.metadata(id, SECRET, ADDRESS)).toMatchObject({ text: '"next"' });
    for (const gateway of [stolen, kept]) gateway?.hangUp();
    expect(await askGateway(stolen, id)).toMatchObject({ status: 401 });
    expect(await askGateway(kept, id)).toMatchObject({ status: 200, text: 'password' });
  }
  expect(JSON.parse((await kept?.probe(port(RESTORED)))?.text ?? '').networks).not.toContain('dmz');
  const token = await tokenFrom(cluster, INVITED, ADDRESS);
  expect(verified(token, await keySetOf(cluster, RESTORED))).toMatchObject({ name: 'next' });
  expect(await ctl(RESTORED, 'confirm-restore')).toContain('no restore that needs a confirmation');
});

test('a backup from before the confirmation keeps the age of the first backup, and survivors do not vouch for it', async () => {
  const advice = async (id: number) => {
    await cluster.stop(id);
    const file = join(files, `survivor-${id}`);
    return metadctlOk('backup', file, '--from-survivors', cluster.node(id).dataDir);
  };
  const first = JSON.parse(await metadctlOk('verify', backup, '-o', 'json'));
  await restoreByHand(SECOND, heldBackup);
  await cluster.start(SECOND);
  await expectHeld(SECOND);
  const { backup: shown } = JSON.parse(await ctl(SECOND, 'confirm-restore --dry-run -o json'));
  expect(shown.version).toBe([first].flat()[0].version);
  expect(await advice(SECOND)).not.toContain('--trust-backup');

  const running = `backup ${join(files, 'running')} --from-survivors https://127.0.0.1:${port(RESTORED)}`;
  expect(await ctl(RESTORED, running)).not.toContain('--trust-backup');
  expect(await advice(RESTORED)).toContain('add --trust-backup to the restore');
});

test('trust_backup confirms permanently', async () => {
  await cluster.start(SECOND, '--trust_backup');
  expect(await cluster.metadata(SECOND, SECRET, ADDRESS)).toMatchObject({ status: 200, text: '"previous"' });
  await waitUntil(async () => !(await ctl(SECOND, 'status')).includes('confirm-restore'), 'the confirmation');
  await cluster.stop(SECOND);
  await cluster.start(SECOND);
  expect(await cluster.metadata(SECOND, SECRET, ADDRESS)).toMatchObject({ status: 200 });
});
