import { rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { PeerNetwork } from '../../faults/causes/peer-network.ts';
import { missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { LINUX_ONLY, skipFor } from '../../runner/skips.ts';

// Agents of two tenants follow a counter, while nodes and agents are killed, a learner lags, and the cluster is restored.

const [AGENTS, KILLS] = isLong ? [100, 20] : [12, 4];
const VOTERS = [1, 2, 3];
const LEARNER = 4;
const TENANTS = ['red', 'blue'];

const cluster = useCluster();
const guests: Guest[] = [];
let count = 0;

const tenantOf = (index: number) => TENANTS[index % TENANTS.length];

async function countUp(): Promise<number> {
  count += 1;
  const tenants = Object.fromEntries(TENANTS.map((name) => [name, { count: `${name} ${count}` }]));
  return (await cluster.client(VOTERS).data.merge('/tenants', tenants)).version;
}

const wrongFiles = (wanted: number) =>
  guests.filter((guest, index) => guest.read('count') !== `${tenantOf(index)} ${wanted}\n`);

async function allFilesHave(wanted: number): Promise<void> {
  await waitUntil(() => wrongFiles(wanted).length === 0, `count ${wanted} in each file`).catch((error) => {
    for (const guest of wrongFiles(wanted).slice(0, 3)) console.error(guest.read('count'), guest.log);
    throw error;
  });
}

/** The counts that each guest's file has had since the last call. Each check notes the file that it is about to install. */
function takeHistories(): number[][] {
  return guests.map((guest, index) => {
    const files = (guest.read('history') ?? '').split('|').slice(0, -1);
    rmSync(guest.path('history'), { force: true });
    for (const file of files) expect(file).toMatch(new RegExp(`^${tenantOf(index)} \\d+\n$`));
    return files.map((file) => Number(file.split(' ')[1]));
  });
}

function expectOnlyForward(histories: readonly number[][]): void {
  for (const history of histories) expect(history).toEqual(history.toSorted((a, b) => a - b));
}

/** If the rollout passes, each file must have the count already. */
async function expectApplied(version: number): Promise<void> {
  const ran = await metadctl('rollout', `${version}`, '--wait', '--applied', ...cluster.endpoints(1));
  expect(ran).toMatchObject({ code: 0 });
  expect(wrongFiles(count).map(({ address }) => address)).toEqual([]);
}

async function startGuests(): Promise<void> {
  const manage = cluster.client(VOTERS);
  await countUp();
  for (let index = 0; index < AGENTS; index += 1) {
    const guest = new Guest(cluster.scratch('guest'), `127.0.1.${index + 1}`);
    guests.push(guest);
    const mapping = { app: `/tenants/${tenantOf(index)}` };
    await manage.hosts.put(`guest-${index}`, { addresses: [guest.address], mapping });
    const history = guest.path('history');
    const check_cmd = `printf '%s\\n|' "$(cat {{.src}})" >> ${history}`;
    guest.keep('count', { prefix: '/self', keys: ['/app'], check_cmd }, '{{getv "/app/count" ""}}\n');
    await guest.connect(cluster.ids.map((id) => cluster.node(id).ports.metadata));
  }
  await cluster.converged();
  for (const guest of guests) await guest.start('--watch');
}

test(`${AGENTS} agents keep their files through ${KILLS} kills, a lagging learner and a restore`, {
  ...LINUX_ONLY,
  ...skipFor(missingGo),
  timeout: 900_000,
}, async () => {
  const network = new PeerNetwork();
  onTestFinished(async () => {
    await Promise.all(guests.map((guest) => guest.close()));
    await network.close();
  });
  const ports = await cluster.ports(LEARNER);
  for (const [index, port] of ports.entries()) {
    const node = await cluster.add(index + 1, '--advertise_cluster', `127.0.0.1:${port}`);
    await network.route(node.id, port, node.ports.cluster);
  }
  const initial = VOTERS.map((id) => `${id}=127.0.0.1:${ports[id - 1]}`).join(',');
  await Promise.all(VOTERS.map((id) => cluster.start(id, '--initial_cluster', initial)));
  cluster.serveStale(LEARNER);
  await cluster.start(LEARNER, '--join', cluster.node(1).addr);
  await waitUntil(
    async () => (await cluster.manage(1, 'PUT', '/v1/sessions', { default: 'required' })).status === 200,
    'tokens',
  );
  await startGuests();
  await allFilesHave(count);

  const backup = join(cluster.scratch('backup'), 'metad.backup');
  await metadctlOk('backup', backup, ...cluster.endpoints(1));
  const saved = count;

  const rounds = await fc.sample(fc.tuple(fc.constantFrom(...VOTERS), fc.nat(AGENTS - 1)), {
    numRuns: KILLS,
    seed: SEED,
  });
  for (const [round, [voter, index]] of rounds.entries()) {
    // In the second half, the learner serves old counts to the agents that lose their node.
    if (round === KILLS / 2) network.part(VOTERS, [LEARNER]);
    await countUp();
    await cluster.kill9(voter);
    await countUp();
    // A new agent knows no version, so only the mark of a stale answer protects its file.
    const isMarked = async () => (await cluster.manage(LEARNER, 'GET', '/current')).status === 503;
    if (round >= KILLS / 2) await waitUntil(isMarked, 'a stale learner');
    await guests[index]?.kill();
    await guests[index]?.start('--watch');
    await cluster.start(voter);
  }
  await countUp();
  await allFilesHave(count);

  // Only the learner is left, and every agent tries it.
  const asked = async () => {
    const { text } = await cluster.manage(LEARNER, 'GET', '/metrics');
    const lines = text.matchAll(/^metad_http_requests_total\{.*metadata.*\} (\d+)$/gm);
    return [...lines].reduce((sum, [, requests]) => sum + Number(requests), 0);
  };
  const before = await asked();
  await cluster.kill9(...VOTERS);
  await waitUntil(async () => (await asked()) >= before + 2 * AGENTS, 'requests at the learner');
  expect(wrongFiles(count)).toEqual([]);
  network.heal();
  await Promise.all(VOTERS.map((id) => cluster.start(id)));
  await expectApplied(await countUp());
  const histories = takeHistories();
  expectOnlyForward(histories);
  for (const history of histories) expect([history[0], history.at(-1)]).toEqual([1, count]);

  await cluster.kill9(...cluster.ids);
  for (const id of cluster.ids) rmSync(cluster.node(id).dataDir, { recursive: true });
  await cluster.start(1, '--restore', backup);
  await metadctlOk('confirm-restore', '--yes', ...cluster.endpoints(1));
  await allFilesHave(saved);
  await expectApplied(await countUp());
  expect(takeHistories()).toEqual(guests.map(() => [saved, count]));
  expect(guests.filter((guest) => !guest.isRunning)).toEqual([]);
});
