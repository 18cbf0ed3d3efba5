import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk, metadctlWith } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Copies and moves of a sole voter, which needs no other node to lead, and of its learner. The tests build on each other.
// identity.test.ts and metadctl-member.test.ts have three voters, and learners/refused.test.ts has invited learners.

const LEARNER = 2;
const COPY = 11;
const MOVED = 12;
const FLAGS = ['--last_state_after', '200ms', '--drain_time', '0'];
const PATIENT = { METADCTL_PROBE_MS: '20000' };

const cluster = useCluster();
const placeFile = (id: number) => join(cluster.node(id).dataDir, 'place.json');
const recorded = async (asked: number) =>
  (await cluster.metrics(asked)).Ok.membership_config.membership.nodes[1]?.addr;

async function expectHeld(name: number, cause: string): Promise<void> {
  await waitUntil(async () => (await cluster.manage(name, 'GET', '/ready')).text.includes(cause), cause);
  expect((await cluster.metrics(name)).Ok.current_leader).toBeNull();
  await expect(cluster.metadata(name, '/', '10.0.0.5')).rejects.toThrow('ECONNREFUSED');
}

async function expectReplication(voter: number, value: string): Promise<void> {
  await cluster.ready(voter);
  await cluster.write(voter, 'key', value);
  await cluster.ready(LEARNER);
  expect(await cluster.read(LEARNER, 'key')).toBe(value);
}

/** All processes here have the same network cards, so this changes the ones that the directory remembers. */
function giveOtherMachine(id: number): void {
  const place: object = JSON.parse(readFileSync(placeFile(id), 'utf8'));
  writeFileSync(placeFile(id), JSON.stringify({ ...place, macs: ['52:54:00:00:00:01'] }));
}

test('the only member adopts a new address', async () => {
  await cluster.form(1, ...FLAGS);
  await cluster.stop(1);
  const { addr } = await cluster.add(1, ...FLAGS);
  await cluster.start(1);
  await expect.poll(() => recorded(1)).toBe(addr);
});

test('a sole node and its copy fail the health check, but a node that is listed twice does not', async () => {
  const health = (other: string) =>
    metadctlWith(PATIENT, 'check', 'health', '--endpoints', `${cluster.endpoints(1)[1]},${other}`);
  expect((await health(`localhost:${cluster.node(1).ports.manage}`)).output).not.toMatch(/FAILED +endpoints/);
  const { ports } = await cluster.clone(1, COPY);
  await cluster.start(COPY);
  expect(await health(`127.0.0.1:${ports.manage}`)).toEqual({
    code: 1,
    output: expect.stringMatching(/FAILED +endpoints: node 1 is running more than once/),
  });
  await cluster.discard(COPY);
});

test('a learner finds the voter at the adopted address', async () => {
  await cluster.add(LEARNER, '--standby', ...FLAGS);
  cluster.launch(LEARNER);
  await cluster.listening(LEARNER);
  expect(await cluster.addLearner(1, LEARNER)).toHaveProperty('Ok');
  await expectReplication(1, 'adopted');
});

test('a copy of the voter waits, even if it starts first, and cannot be moved while the voter runs', async () => {
  await cluster.stop(1);
  const { addr } = await cluster.clone(1, COPY);
  cluster.launch(COPY);
  await expectHeld(COPY, `the cluster knows node 1 at ${cluster.node(1).addr}`);
  expect((await metadctl('check', 'health', ...cluster.endpoints(COPY))).output).toMatch(
    new RegExp(`FAILED +leader: node 1 reports: .*metadctl member move 1=${addr}`),
  );
  cluster.launch(1);
  await expectReplication(1, 'original');
  expect((await cluster.post(COPY, '/moved', [[1, addr]])).status).toBe(409);
  await expectHeld(COPY, 'node 1 is already running at');
  await cluster.discard(COPY);
});

test('a clone with the settings of the voter stops when it finds the voter, and then waits', async () => {
  await cluster.stop(1);
  const { addr } = await cluster.clone(1, COPY);
  const flags = ['--advertise_cluster', cluster.node(1).addr];
  await cluster.start(COPY, ...flags);
  await cluster.write(COPY, 'key', 'of the clone');
  await waitUntil(() => cluster.process(COPY).log.includes('until a member reaches it'), 'a closed link');
  expect((await cluster.metrics(LEARNER)).Ok.current_term).toBeLessThan(
    (await cluster.metrics(COPY)).Ok.current_term,
  );
  cluster.launch(1);
  expect((await cluster.process(COPY).exited).code).toBe(1);
  await expectReplication(1, 'still the original');
  await cluster.stop(1);
  cluster.launch(COPY, ...flags);
  await expectHeld(COPY, 'another process has run as node 1');
  await expectHeld(COPY, `metadctl member move 1=${addr} `);
  await cluster.discard(COPY);
});

test('pods on new machines, and addresses with another spelling, need no operator', async () => {
  await cluster.stop(LEARNER);
  for (const id of [1, LEARNER]) giveOtherMachine(id);
  await cluster.start(1);
  cluster.launch(LEARNER);
  await expectReplication(1, 'new pods');

  await Promise.all([cluster.stop(1), cluster.stop(LEARNER)]);
  // As in a directory of release 0.10.0, whose node is behind NAT.
  rmSync(placeFile(1));
  await cluster.start(1, '--advertise_cluster', '127.0.0.1:1');
  cluster.launch(LEARNER, '--advertise_cluster', `localhost:${cluster.node(LEARNER).ports.cluster}`);
  await expectReplication(1, 'spelled differently');
});

test('after the operator has moved the voter, the directory at the old address is the copy', async () => {
  await cluster.stop(1);
  const { addr } = await cluster.clone(1, MOVED);
  cluster.launch(MOVED);
  await expectHeld(MOVED, `metadctl member move 1=${addr}`);
  await metadctlOk('member', 'move', `1=${addr}`, ...cluster.endpoints(MOVED));
  await expectReplication(MOVED, 'moved');
  expect(await recorded(LEARNER)).toBe(addr);

  const old = cluster.launch(1, '--advertise_cluster', '127.0.0.1:1');
  expect((await old.exited).code).toBe(1);
  expect(old.log).toContain(`node 1 is already running at ${addr}`);
  await cluster.stop(MOVED);
  cluster.launch(1);
  await expectHeld(1, 'another process has run as node 1');
  cluster.launch(MOVED);
  await expectReplication(MOVED, 'restarted');
});
