import { join } from 'node:path';
import { type ContentCommand, encodeCommand, writeOf } from '@metad/kv-store';
import { decodeCommand, tagOf, withTag } from '@metad/kv-store/internal';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { askToken, keySetOf, tokenFrom, verified } from '../../harness/identity-verifier.ts';
import { Database } from '../../harness/sqlite.ts';
import { FLAGS, OWN, tokenRequests } from '../../harness/token-requests.ts';
import { TestLearner } from './test-learner.ts';
import { stateOfVoters } from './voter-state.ts';

// Who may invite, and what an invitation lets a learner pass on. The tests build on each other.

const [REPORTS, TOKENS] = [11, 12];
const PASSWORD = 'c2VjcmV0';

const cluster = useCluster();
const { ask, make } = tokenRequests(cluster);
const manage = () => cluster.client([1], { token: OWN });
let hosts = 0;

/** Each has its own rate limits, and has not reported yet. */
async function newHost(network = '') {
  hosts += 1;
  const [name, address] = [`host-${hosts}`, `10.0.0.${hosts}${network}`];
  await manage().hosts.put(name, {
    addresses: [address],
    instanceId: name,
    identity: { audiences: ['vault'] },
  });
  return { name, address };
}

const reportsText = async () => (await cluster.manage(1, 'GET', '/v1/reports')).text;

beforeAll(async () => {
  cluster.useToken(OWN);
  await cluster.form(1, ...FLAGS);
});

test('only an admin makes and revokes invitations', async () => {
  const [writer, admin] = [
    await make('writer', { read: true, write: true }),
    await make('admin', { admin: true }),
  ];
  const { id } = await cluster.client([1], { token: admin }).cluster.invite();
  expect((await ask(writer, 'POST /v1/cluster/invitations', {})).status).toBe(403);
  expect((await ask(writer, `DELETE /v1/cluster/invitations/${id}`)).status).toBe(403);
  expect(await manage().cluster.invitations()).toMatchObject([{ id, state: 'valid' }]);
});

/** Lets a new guest report and ask for a token on the learner. Returns the statuses, and what has come of them. */
async function guestOn(learner: number) {
  const { name, address } = await newHost();
  await cluster.metadata(learner, '/self?consistency=linearizable', address);
  const report = await send({
    port: cluster.node(learner).ports.metadata,
    method: 'POST',
    path: '/phone-home',
    headers: { 'X-Forwarded-For': address },
    body: `instance_id=${name}&hostname=booted-${name}`,
  });
  const token = await askToken(cluster, learner, address);
  const isSigned = token.status === 200 && verified(token.text, await keySetOf(cluster, 1))?.name === name;
  return {
    report: [report.status, (await reportsText()).includes(`booted-${name}`)],
    token: [token.status, isSigned],
  };
}

test('a learner passes on only what its invitation allows, also after that is revoked', async () => {
  await manage().networks.put('default', { reports: true });
  await manage().identity.put({ issuer: 'https://id.example.com', algorithms: ['ES256'] });
  await tokenFrom(cluster, 1, (await newHost()).address);
  for (const [learner, terms, expected] of [
    [REPORTS, { reports: true }, { report: [200, true], token: [403, false] }],
    [TOKENS, { tokens: true }, { report: [403, false], token: [200, true] }],
  ] as const) {
    const { id, invitation } = await manage().cluster.invite(terms);
    await cluster.addInvited(learner, invitation);
    await cluster.start(learner);
    expect(await guestOn(learner)).toEqual(expected);
    await manage().cluster.revokeInvitation(id);
    expect(await guestOn(learner)).toEqual(expected);
    await cluster.stop(learner);
  }
});

async function reporter() {
  const { invitation } = await manage().cluster.invite({ reports: true });
  const learner = new TestLearner(invitation);
  const link = await learner.link(cluster.node(1).addr);
  onTestFinished(() => link.close());
  return { id: learner.id, link };
}

/** No API shows it, but a learner has it in its copy of the state. */
function leaseIdOf(address: string): string {
  const state = new Database(join(cluster.node(1).dataDir, 'state.db'), { readonly: true });
  const query = `SELECT value ->> 'tenure' AS tenure FROM registry WHERE name = '${address}' AND tenure NOTNULL`;
  const tenure = state.prepare(query).pluck().get();
  state.close();
  return String(tenure);
}

async function newReport(network = '') {
  const { name, address } = await newHost(network);
  const tenure = leaseIdOf(address);
  return { type: 'addReport', address, tenure, instanceId: name, part: 'password', value: PASSWORD } as const;
}

const proposal = (...operations: ContentCommand[]) =>
  ({ type: 'propose', command: encodeCommand(writeOf(operations)) }) as const;

/** The encoder refuses a report with another operation, so this joins the bytes. The operations are a write's last field. */
function withSecondOperation(first: ContentCommand, second: ContentCommand): Buffer {
  const [once, twice] = [proposal(second).command, proposal(second, second).command];
  const joined = Buffer.concat([proposal(first).command, twice.subarray(once.length)]);
  const countAt = once.findIndex((byte, at) => byte !== twice[at]);
  return joined.fill(twice[countAt] ?? 0, countAt, countAt + 1);
}

test('a forged report changes nothing', async () => {
  const [{ link }, report, elsewhere] = [await reporter(), await newReport(), await newReport('@closed')];
  const before = await stateOfVoters(cluster, [1]);
  for (const forged of [
    { ...report, value: 'not base64!' },
    { ...report, value: 'AAAA'.repeat(1000) },
    { ...report, part: 'boot', value: '{"hostname":"a","fqdn":"a","keys":["ssh-rsa x\\n* y"]}' },
    { ...report, part: 'boot', value: '{"hostname":"a","fqdn":"a","keys":[],"more":1}' },
    { ...report, tenure: elsewhere.tenure },
    { ...report, instanceId: elsewhere.instanceId },
    { ...report, address: '10.9.9.9' },
    elsewhere,
  ] as const)
    expect(await link.call(proposal(forged))).toMatchObject({ type: 'refused', error: { type: 'conflict' } });
  const extra = { type: 'deleteHost', name: elsewhere.instanceId } as const;
  const command = withSecondOperation(report, extra);
  expect(() => decodeCommand(command)).toThrow('must be the only operation');
  expect(await link.call({ type: 'propose', command })).toMatchObject({
    type: 'refused',
    error: { type: 'forbidden' },
  });
  expect(await stateOfVoters(cluster, [1])).toEqual(before);
  expect(await link.call(proposal(report))).toMatchObject({ type: 'done' });
});

test("a report gets into the log without the learner's tag, ticket and author", async () => {
  const [{ id, link }, report] = [await reporter(), await newReport()];
  const [{ term: current = 0, logEnd = 0 } = {}] = await stateOfVoters(cluster, [1]);
  const ticket = { origin: 1, serial: 1, term: term(current), oldest: 1 };
  const command = withTag(
    encodeCommand(writeOf([report], { author: 'root', idempotencyKey: 'taken' })),
    ticket,
  );
  // After this acknowledgement the leader sends its next entry.
  const result = { type: 'accepted', matched: logIndex(logEnd) } as const;
  const envelope = { from: id, to: nodeId(1), term: term(current), round: 0 };
  link.send({ type: 'messages', messages: [{ ...envelope, type: 'appendEntriesResponse', result }] });
  expect(await link.call({ type: 'propose', command, ticket })).toMatchObject({ type: 'done' });
  const entry = await link.find((frame) =>
    (frame.type === 'messages' ? frame.messages : [])
      .flatMap((message) => (message.type === 'appendEntries' ? message.entries : []))
      .find(({ index }) => index === logEnd + 1),
  );
  const logged = entry?.payload.type === 'command' ? entry.payload.data : Buffer.alloc(0);
  expect(tagOf(logged)).toBeNull();
  expect(decodeCommand(logged)).toMatchObject({ operations: [report], author: '', idempotencyKey: '' });
});

test('a report that is sent many times succeeds each time, and gets into the log once', async () => {
  const [{ link }, report] = [await reporter(), await newReport()];
  const [before] = await stateOfVoters(cluster, [1]);
  const outcomes = await link.callAtOnce(Array.from({ length: 20 }, () => proposal(report)));
  expect(outcomes.filter((outcome) => outcome?.type === 'done')).toHaveLength(20);
  expect(await link.call(proposal(report)), 'a later repeat').toMatchObject({ type: 'done' });
  expect(await stateOfVoters(cluster, [1])).toMatchObject([{ logEnd: (before?.logEnd ?? 0) + 1 }]);
});
