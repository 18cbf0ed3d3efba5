import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { InvitationTerms } from '@metad/metad-api/client';
import { beforeAll, expect, test } from 'vitest';
import {
  formatInvitation,
  parseInvitation,
} from '../../../packages/cluster-api/src/invitations/invitation-text.ts';
import { newSecret } from '../../../packages/cluster-api/src/invitations/key-pair.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// The life of invited learners, in a cluster whose links are encrypted by its token. The tests build on each other.

const TOKEN = 'a1'.repeat(16);
const VOTERS = [1, 2, 3];
const [FIRST, SECOND, REFUSED] = [11, 12, 13];
const GUEST = '10.0.0.5';

const cluster = useCluster();
const manage = () => cluster.client(VOTERS, { token: TOKEN, author: 'ann' });
const invite = (terms?: InvitationTerms) => manage().cluster.invite(terms);
const members = async () => Object.keys((await manage().cluster.status()).invited ?? {}).map(Number);
const stateOf = async (id: string) => (await manage().cluster.invitations()).find((one) => one.id === id);
const readSelf = async (name: number) =>
  json(await cluster.metadata(name, '/self/node?consistency=linearizable', GUEST));

/** Starts a new learner that must be refused. Returns its output. */
async function refusal(invitation: string): Promise<string> {
  const { dataDir } = await cluster.addInvited(REFUSED, invitation);
  rmSync(dataDir, { recursive: true, force: true });
  const { exited } = cluster.launch(REFUSED);
  expect(await exited).toEqual({ code: 1, signal: null });
  return cluster.process(REFUSED).log;
}

beforeAll(async () => {
  cluster.useToken(TOKEN);
  await cluster.form(3, '--cluster_token', TOKEN, '--manage_token', TOKEN);
  await cluster.manage(1, 'PUT', '/v1/hosts/web', { addresses: [GUEST], data: { role: 'web' } });
});

let first: Awaited<ReturnType<typeof invite>>;

test('an invitation alone makes a learner that serves a guest', async () => {
  first = await invite();
  expect(first).toMatchObject({
    state: 'valid',
    uses: 1,
    used: 0,
    removeAfterSeconds: 86_400,
    tokens: false,
  });
  expect(first.author).toBe('ann (127.0.0.1)');
  expect(Date.parse(first.expires ?? '') - Date.parse(first.created)).toBe(3_600_000);
  await cluster.addInvited(FIRST, first.invitation);
  await cluster.start(FIRST);
  expect(await readSelf(FIRST)).toEqual({ role: 'web' });
  expect(await stateOf(first.id)).toMatchObject({ state: 'used', used: 1, learners: [cluster.idOf(FIRST)] });
});

test('any voter has its status', async () => {
  for (const id of VOTERS) {
    await waitUntil(async () => {
      const { others } = await cluster.client([id], { token: TOKEN }).cluster.members();
      return others.some((one) => one.id === cluster.idOf(FIRST) && one.state === 'Learner' && !one.stale);
    }, `its status on node ${id}`);
  }
});

test('its manage port has probes and metrics for everybody, and sends all else to the voters', async () => {
  const port = cluster.node(FIRST).ports.manage;
  for (const path of ['/health', '/ready', '/current', '/metrics'])
    expect((await send({ port, path })).status).toBe(200);
  for (const [method, path] of [
    ['PUT', '/v1/data/a'],
    ['GET', '/v1/data'],
    ['GET', '/v1/cluster/status'],
    ['POST', '/v1/cluster/invitations'],
    ['GET', '/metrics/../v1/data'],
    ['GET', '/console/'],
  ] as const) {
    const { status, text } = await cluster.manage(FIRST, method, path, method === 'GET' ? undefined : {});
    expect([path, status, text]).toEqual([
      path,
      403,
      expect.stringContaining('the manage port of a voter, on 127.0.0.1'),
    ]);
  }
});

test('a backup has no secret of a voter, a learner or an invitation', async () => {
  const backup = Buffer.concat(await (await manage().cluster.backup()).toArray()).toString('latin1');
  const read = (id: number, file: string) =>
    readFileSync(join(cluster.node(id).dataDir, file), 'utf8').trim();
  const secrets = [
    ...VOTERS.map((id) => read(id, 'node-key')),
    read(FIRST, 'learner-key'),
    Object(parseInvitation(first.invitation)).secret,
    TOKEN,
  ];
  expect(backup).toContain(first.id);
  expect(secrets.filter((secret) => backup.includes(secret))).toEqual([]);
  expect(secrets.filter((secret) => cluster.process(FIRST).log.includes(secret))).toEqual([]);
});

test('a used, an unknown, a revoked and an expired invitation each say so', async () => {
  const [revoked, expired] = [await invite(), await invite({ expires: '1s' })];
  await manage().cluster.revokeInvitation(revoked.id);
  const unknown = formatInvitation({ ...Object(parseInvitation(first.invitation)), secret: newSecret() });
  expect(await refusal(first.invitation)).toContain(`the invitation ${first.id} is used up`);
  expect(await refusal(unknown)).toContain('the cluster does not know the invitation');
  expect(await refusal(revoked.invitation)).toContain(`the invitation ${revoked.id} was revoked`);
  await waitUntil(async () => (await stateOf(expired.id))?.state === 'expired', 'the expiry');
  expect(await refusal(expired.invitation)).toContain(`the invitation ${expired.id} has expired`);
  expect(await members()).toEqual([cluster.idOf(FIRST)]);
});

test('it can be neither promoted nor moved', async () => {
  const { cluster: api } = manage();
  const id = cluster.idOf(FIRST);
  await expect(api.setVoters([...VOTERS, id])).rejects.toThrow("is an invited learner, which can't vote");
  await expect(api.moveMembers(new Map([[id, '127.0.0.1:1']]))).rejects.toThrow('has no address');
});

test('it restarts without its invitation, even if it has lost all data but its key and its voters', async () => {
  await cluster.kill9(FIRST);
  rmSync(cluster.invitationFile(FIRST));
  for (const file of ['log.db', 'state.db'])
    for (const ending of ['', '-wal', '-shm'])
      rmSync(join(cluster.node(FIRST).dataDir, `${file}${ending}`), { force: true });
  await cluster.start(FIRST);
  expect(await readSelf(FIRST)).toEqual({ role: 'web' });
});

test('an absent learner is removed, and comes back without another use', async () => {
  const made = await invite({ expires: null, removeAfter: '2s' });
  await cluster.addInvited(SECOND, made.invitation);
  await cluster.start(SECOND);
  await cluster.kill9(SECOND);
  await waitUntil(async () => !(await members()).includes(cluster.idOf(SECOND)), 'its removal');
  rmSync(cluster.invitationFile(SECOND));
  await cluster.start(SECOND, '--leave_on_stop');
  expect(await stateOf(made.id)).toMatchObject({ used: 1, learners: [cluster.idOf(SECOND)] });
});

test('it leaves when it stops, and an operator can forbid its return', async () => {
  const id = cluster.idOf(SECOND);
  expect(await cluster.stop(SECOND)).toEqual({ code: 0, signal: null });
  await expect.poll(() => cluster.process(SECOND).log).toContain('left the cluster');
  await manage().cluster.removeLearner(id);
  cluster.launch(SECOND);
  await waitUntil(
    () => cluster.process(SECOND).log.includes('this node was removed from its cluster'),
    'the refusal',
  );
  await cluster.kill9(SECOND);
  expect(await members()).toEqual([cluster.idOf(FIRST)]);
});

test('a removed learner stops serving, and stays out until it is started with a valid invitation', async () => {
  await manage().cluster.removeLearner(cluster.idOf(FIRST));
  await waitUntil(
    async () => (await cluster.manage(FIRST, 'GET', '/ready')).text.includes('was removed'),
    'the refusal',
  );
  await expect(readSelf(FIRST)).rejects.toMatchObject({
    code: expect.stringMatching(/^ECONN(REFUSED|RESET)$/),
  });
  await cluster.kill9(FIRST);
  await cluster.addInvited(FIRST, (await invite({ uses: null, removeAfter: '1s' })).invitation);
  await cluster.start(FIRST);
  expect(await readSelf(FIRST)).toEqual({ role: 'web' });
});

test('it follows a new leader, and serves without a quorum only with serve-stale', async () => {
  await cluster.kill9(await cluster.leader(VOTERS));
  await manage().data.merge('/nodes/web/role', 'db');
  expect(await readSelf(FIRST)).toEqual({ role: 'db' });
  await cluster.kill9(...VOTERS.filter((id) => cluster.runningIds.includes(id)));
  await waitUntil(
    async () => (await cluster.manage(FIRST, 'GET', '/ready')).status === 503,
    'the loss of the leader',
  );
  const read = () => cluster.metadata(FIRST, '/self/node', GUEST);
  await waitUntil(async () => (await read()).status === 503, 'a refusal');
  cluster.serveStale(FIRST);
  expect(json(await read())).toEqual({ role: 'db' });
});
