import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// What real learners serve and say when they are copied, removed, and restarted without a quorum. The tests build on each other.

const VOTERS = [1, 2, 3];
const [FIRST, COPY, REMOVED, REBOOTED, LATE_COPY] = [11, 12, 13, 14, 15];
const GUEST = '10.0.0.5';
const FLAGS = ['--last_state_after', '200ms'];
const IS_COPY = 'this node is a copy of a running learner';
const WAS_REMOVED = 'this node was removed from its cluster';

const cluster = useCluster();
const manage = () => cluster.client(VOTERS);
const invite = async () => (await manage().cluster.invite()).invitation;
const isStored = (name: number) => existsSync(join(cluster.node(name).dataDir, 'refused.txt'));
const logs = (name: number, text: string) =>
  waitUntil(() => cluster.process(name).log.includes(text), `"${text}" in the log of ${name}`);

/** Null: its metadata port takes no connection, or refuses. */
async function served(name: number): Promise<unknown> {
  const reply = await cluster.metadata(name, '/self/node/secret', GUEST).catch(() => null);
  return reply?.status === 200 ? json(reply) : null;
}

/** Waits until `/ready` and the log give a reason that starts so, and returns it. */
async function refusalOf(name: number, start: string): Promise<string> {
  const [reason] = await waitUntil(
    async () => new RegExp(`${start}[^"]*`).exec((await cluster.manage(name, 'GET', '/ready')).text),
    `the refusal of ${name}`,
  );
  await logs(name, reason);
  return reason;
}

const warnings = async () => (await metadctl('check', 'health', ...cluster.endpoints(1))).output;

async function copy(from: number, to: number): Promise<void> {
  const { dataDir } = await cluster.addInvited(to, '', ...FLAGS);
  rmSync(cluster.invitationFile(to));
  cpSync(cluster.node(from).dataDir, dataDir, { recursive: true });
}

beforeAll(async () => {
  await cluster.form(3);
  await manage().hosts.put('web', { addresses: [GUEST], data: { secret: 'old' } });
  for (const name of [FIRST, REMOVED]) {
    await cluster.addInvited(name, await invite(), ...FLAGS);
    // Only the cluster's refusal must keep a learner from serving. The copies have this file too.
    cluster.serveStale(name);
    await cluster.start(name);
  }
  await cluster.stop(FIRST);
  for (const name of [COPY, REBOOTED]) await copy(FIRST, name);
  await cluster.start(FIRST);
  await manage().data.merge('/nodes/web/secret', 'new');
});

test('a copy serves nothing, and its /ready, its log and health give one reason', async () => {
  cluster.launch(COPY);
  const reason = await refusalOf(COPY, IS_COPY);
  expect(await served(COPY)).toBeNull();
  await expect
    .poll(warnings)
    .toMatch(
      new RegExp(
        `^WARNING +learners: the cluster refuses node ${cluster.idOf(FIRST)} on \\S+@127.0.0.1: ${reason}$`,
        'm',
      ),
    );
  expect(await served(FIRST)).toBe('new');
  expect(cluster.process(FIRST).log).not.toContain('refuses');
});

test('the copy does not take the seat while its original restarts', async () => {
  await cluster.stop(FIRST);
  await cluster.kill9(COPY);
  cluster.launch(COPY);
  await refusalOf(COPY, IS_COPY);
  await cluster.start(FIRST);
  expect([await served(FIRST), await served(COPY)]).toEqual(['new', null]);
  expect(cluster.process(FIRST).log).not.toContain('refuses');
});

test('a removed learner serves nothing either, and gives one reason', async () => {
  await manage().cluster.removeLearner(cluster.idOf(REMOVED));
  const reason = await refusalOf(REMOVED, WAS_REMOVED);
  expect(await served(REMOVED)).toBeNull();
  await expect
    .poll(warnings)
    .toMatch(new RegExp(`refuses node ${cluster.idOf(REMOVED)} on \\S+: ${reason}$`, 'm'));
});

test('after a restart without any voter, only the member serves', async () => {
  await cluster.kill9(COPY, REMOVED);
  await cluster.kill9(...VOTERS, FIRST);
  for (const name of [COPY, REMOVED]) cluster.launch(name);
  await refusalOf(COPY, IS_COPY);
  await refusalOf(REMOVED, WAS_REMOVED);
  // It starts last, so the others have waited longer for a leader when it serves.
  cluster.launch(FIRST);
  await expect.poll(() => served(FIRST)).toBe('new');
  expect([await served(COPY), await served(REMOVED)]).toEqual([null, null]);
  expect((await cluster.manage(FIRST, 'GET', '/ready')).text).toContain('no leader is known');
  await cluster.kill9(COPY);
});

test('a voter without a quorum changes nothing for them, and refuses a new copy', async () => {
  cluster.launch(1);
  await logs(FIRST, 'connected with the voter');
  await logs(REMOVED, 'the voter cannot reach a leader that has a quorum');
  await copy(REBOOTED, LATE_COPY);
  cluster.launch(LATE_COPY);
  await refusalOf(LATE_COPY, IS_COPY);
  expect([await served(FIRST), await served(REMOVED), await served(LATE_COPY)]).toEqual(['new', null, null]);
  await expect.poll(warnings).toContain(IS_COPY);
  await cluster.kill9(LATE_COPY, REMOVED);
  for (const id of [2, 3]) cluster.launch(id);
  for (const id of [...VOTERS, FIRST]) await cluster.ready(id);
});

test('a learner whose old links are still open, as after a power failure, is not refused', async () => {
  cluster.pause(FIRST);
  await cluster.start(REBOOTED);
  expect(await served(REBOOTED)).toBe('new');
  expect(cluster.process(REBOOTED).log).not.toContain('refuses');
  await cluster.kill9(FIRST);
});

test('an admission ends the refusal, and leave_on_stop says how long a return is possible', async () => {
  const { invitation, expires } = await manage().cluster.invite();
  await cluster.addInvited(REMOVED, invitation);
  await cluster.start(REMOVED, '--leave_on_stop');
  expect([await served(REMOVED), isStored(REMOVED)]).toEqual(['new', false]);
  await logs(REMOVED, `lets it rejoin only until ${expires}`);
  await expect.poll(warnings).not.toContain('refuses');
});

test('it warns again when it leaves for good', async () => {
  const { invited } = await manage().cluster.status();
  await manage().cluster.revokeInvitation(invited?.[cluster.idOf(REMOVED)]?.invitation ?? '');
  await cluster.metadata(REMOVED, '/self?consistency=linearizable', GUEST);
  await cluster.stop(REMOVED);
  await expect
    .poll(() => cluster.process(REMOVED).log)
    .toMatch(/cannot rejoin after it leaves, .* invitation \S+ is revoked/);
});
