import { connect } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { useDelayingProxy } from '../../harness/delaying-proxy.ts';
import { type Reply, send } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Nodes 1 to 3 vote, and node 1 leads. Each test begins with nodes 4 and 5 as learners.

const cluster = useCluster();
const proxy = useDelayingProxy(() => cluster.node(1).ports.manage);
const SPARE = [4, 5];

async function roles(): Promise<Record<string, string>> {
  const { configs, nodes } = (await cluster.metrics(1)).Ok.membership_config.membership;
  const roleOf = (id: number) => (configs.flat().includes(id) ? 'voter' : nodes[id] ? 'learner' : 'none');
  return Object.fromEntries(SPARE.map((id) => [id, roleOf(id)]));
}

async function condition(): Promise<Record<string, string>> {
  const { current_term, membership_config } = (await cluster.metrics(await cluster.leader())).Ok;
  return { 'X-Metad-If-Membership': `${current_term}-${membership_config.log_id?.index}` };
}

/** Resolves when the request has left. Its reply is null once the client has given up. */
async function begin(id: number, path: string, body: unknown, headers = {}) {
  const [sent, client] = [Promise.withResolvers<void>(), new AbortController()];
  const request = { method: 'POST', path, headers, body: JSON.stringify(body), signal: client.signal };
  const reply: Promise<Reply | null> = send({
    ...request,
    port: cluster.node(id).ports.cluster,
    onSent: sent.resolve,
  }).catch(() => null);
  await sent.promise;
  return { reply, giveUp: () => client.abort() };
}

/** Repeats a change until it is accepted: a node may not have responded to the leader yet. */
function change(path: string, body: unknown, id = 1): Promise<unknown> {
  return waitUntil(async () => (await cluster.post(id, path, body)).status === 200, `${path} ${body}`);
}

/** Waits until anything that the nodes have received is committed or refused. */
async function settle(): Promise<void> {
  for (const id of [1, 2, 3, 1, 2, 3]) await cluster.write(id, 'settled', String(id));
}

async function reset(): Promise<void> {
  await change('/transfer-leader', 1);
  await change('/change-membership', [1, 2, 3]);
  for (const id of SPARE) await change('/add-learner', [id, cluster.node(id).addr]);
  await cluster.converged();
  for (const id of SPARE) await cluster.ready(id);
}

beforeAll(async () => {
  await cluster.form(3);
  for (const id of SPARE) {
    await cluster.add(id, '--standby');
    cluster.launch(id);
  }
});
beforeEach(reset);

test.for([
  { through: 1, endedBy: 'a later change' },
  { through: 1, endedBy: 'its client' },
  { through: 2, endedBy: 'a later change' },
  { through: 2, endedBy: 'its client' },
])(
  'a promotion through node $through that waits for a node is ended by $endedBy',
  async ({ through, endedBy }) => {
    const refusals = async () => {
      const { text } = await send({ port: cluster.node(through).ports.manage, path: '/metrics' });
      return /^metad_calls_total\{(?=.*changeMembership)(?=.*refused).*$/m.exec(text)?.[0];
    };
    const before = await refusals();
    cluster.pause(4);
    await cluster.write(1, 'missed', 'by node 4');
    const waiting = await begin(through, '/change-membership', [1, 2, 3, 4]);
    await settle();
    if (endedBy === 'its client') waiting.giveUp();
    else await change('/change-membership', [1, 2, 3, 5]);
    if (endedBy !== 'its client') expect(await waiting.reply).toMatchObject({ status: 409 });
    // Without the cancellation, the leader would refuse the change only after 15 seconds.
    await Promise.race([waitUntil(async () => (await refusals()) !== before, 'the refusal'), sleep(10_000)]);
    cluster.resume(4);
    await cluster.converged();
    await settle();
    expect(await roles()).toEqual({ 4: 'learner', 5: endedBy === 'its client' ? 'learner' : 'voter' });
  },
);

test('a paused node does not start the change of a client that has left', async () => {
  cluster.pause(2);
  const stuck = await begin(2, '/remove-learner', 4);
  stuck.giveUp();
  await stuck.reply;
  cluster.resume(2);
  await settle();
  expect(await roles()).toEqual({ 4: 'learner', 5: 'learner' });
});

test.for(['1.0', '1.1'])(
  'a client of HTTP/%s that closes only its sending half gets its change and the response',
  async (protocol) => {
    const socket = connect({ host: '127.0.0.1', port: cluster.node(2).ports.cluster });
    socket.end(`POST /remove-learner HTTP/${protocol}\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n4`);
    expect(await textOf(socket)).toMatch(/^HTTP\/1\.1 200 OK\r\n.*\r\n\r\n\{"Ok":/s);
    expect(await roles()).toEqual({ 4: 'none', 5: 'learner' });
  },
);

test('a transfer to a paused voter does not take effect when the voter resumes', async () => {
  const { current_term } = (await cluster.metrics(1)).Ok;
  cluster.pause(3);
  expect(await cluster.post(1, '/transfer-leader', 3)).toMatchObject({ status: 409 });
  expect(await cluster.post(1, '/transfer-leader', 1)).toMatchObject({ status: 200 });
  cluster.resume(3);
  await settle();
  expect((await cluster.metrics(3)).Ok).toMatchObject({ current_leader: 1, current_term });
});

const adding = (id: number) => [id, cluster.node(id).addr];
const STORIES: Record<string, () => { body: unknown; reversal: [string, unknown] }> = {
  '/add-learner': () => ({ body: adding(4), reversal: ['/remove-learner', 4] }),
  '/remove-learner': () => ({ body: 4, reversal: ['/add-learner', adding(4)] }),
  '/change-membership': () => ({ body: [1, 2, 3, 4], reversal: ['/change-membership', [1, 2, 3]] }),
  '/transfer-leader': () => ({ body: 3, reversal: ['/transfer-leader', 1] }),
};

test.for(Object.entries(STORIES))(
  'a reversal lasts after a conditional %s was stuck at a paused node',
  async ([path, tell]) => {
    const { body, reversal } = tell();
    const headers = await condition();
    cluster.pause(2);
    const late = await begin(2, path, body, headers);
    expect(await (await begin(1, path, body, headers)).reply).toMatchObject({ status: 200 });
    await change(...reversal);
    const reversed = await roles();
    cluster.resume(2);
    expect(await late.reply).toMatchObject({ status: 412 });
    expect([await roles(), await cluster.leader()]).toEqual([reversed, 1]);
  },
);

test('new addresses are refused if they are based on an older membership, and so is a malformed condition', async () => {
  const headers = await condition();
  await change('/remove-learner', 5);
  const moved = async (given: object) => (await (await begin(1, '/moved', [adding(4)], given)).reply)?.status;
  expect(await moved(headers)).toBe(412);
  expect(await moved({ 'X-Metad-If-Membership': '7' })).toBe(400);
  expect(await moved(await condition())).toBe(200);
});

interface Command {
  readonly verb: 'promote' | 'remove' | 'add';
  readonly id: number;
}

/** The role of a node after a command, or null if the command fails. */
function roleAfter(role: string | undefined, { verb }: Command): string | null {
  if (verb === 'remove') return 'none';
  if (verb === 'add') return role === 'voter' ? role : 'learner';
  return role === 'none' ? null : 'voter';
}

/** The results of all orders of the commands. Those that have failed may be left out. */
function resultsOf(
  before: Record<string, string>,
  left: readonly (Command & { code: number | null })[],
): object[] {
  const further = left.flatMap((command) => {
    const role = roleAfter(before[command.id], command);
    const others = left.filter((other) => other !== command);
    return role === null ? [] : resultsOf({ ...before, [command.id]: role }, others);
  });
  return left.every(({ code }) => code !== 0) ? [before, ...further] : further;
}

function member({ verb, id }: Command, port: number) {
  const more = verb === 'add' ? [cluster.node(id).addr, '--learner'] : [];
  return metadctl('member', verb, String(id), ...more, '--endpoints', `127.0.0.1:${port}`);
}

test('two promotions that have read the same voters both last', async () => {
  const held = proxy.holdChanges(2);
  const ran = Promise.all(SPARE.map((id) => member({ verb: 'promote', id }, proxy.port)));
  const [first, second] = await held;
  await first?.release();
  await second?.release();
  expect(await ran).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(await roles()).toEqual({ 4: 'voter', 5: 'voter' });
});

test('an earlier transfer-leader command does not override a later one', async () => {
  const held = proxy.holdChanges(1);
  const earlier = metadctl('transfer-leader', '2', '--endpoints', `127.0.0.1:${proxy.port}`);
  const [transfer] = await held;
  await change('/transfer-leader', 3);
  expect(await transfer?.release()).toBe(412);
  expect(await earlier).toMatchObject({
    code: 1,
    output: expect.stringContaining('node 3 became the leader'),
  });
  expect(await cluster.leader()).toBe(3);
});

test('a demotion that another change overtakes is computed again', async () => {
  await change('/change-membership', [1, 2, 3, 4]);
  const held = proxy.holdChanges(1);
  const ran = metadctl('member', 'demote', '4', '--endpoints', `127.0.0.1:${proxy.port}`);
  const [demotion] = await held;
  await change('/change-membership', [1, 2, 3, 4, 5]);
  expect(await demotion?.release()).toBe(412);
  expect(await ran).toMatchObject({ code: 0 });
  expect(await roles()).toEqual({ 4: 'learner', 5: 'voter' });
});

test("an invited learner's join leaves a condition valid, and its removal by an operator does not", async () => {
  const removal = async (headers: object) =>
    (await (await begin(1, '/remove-learner', 5, headers)).reply)?.status;
  const beforeJoin = await condition();
  await cluster.addInvited(6, (await cluster.client([1]).cluster.invite()).invitation);
  await cluster.start(6);
  expect(await condition()).not.toEqual(beforeJoin);
  expect(await removal(beforeJoin)).toBe(200);
  const beforeRemoval = await condition();
  await cluster.kill9(6);
  await change('/remove-learner', cluster.idOf(6));
  expect(await removal(beforeRemoval)).toBe(412);
});

const commands = fc.record({
  verb: fc.constantFrom<Command['verb']>('promote', 'remove', 'add'),
  id: fc.constantFrom(...SPARE),
});
const rounds = fc.record({
  abandoned: commands,
  concurrent: fc.array(commands, { minLength: 2, maxLength: 3 }),
  delaysMs: fc.array(fc.nat(300), { minLength: 3, maxLength: 3 }),
});

test.for(await fc.sample(rounds, { seed: 128, numRuns: 5 }))(
  'concurrent commands have the result of some sequence, and an abandoned one does not override it (%#)',
  async ({ abandoned, concurrent, delaysMs }) => {
    const held = proxy.holdChanges(1);
    const giving = member(abandoned, proxy.port);
    const [late] = await held;
    late?.refuse();
    expect((await giving).code).not.toBe(0);

    const [before, basis] = [await roles(), await condition()];
    const sending = proxy.holdChanges(concurrent.length);
    const running = Promise.all(
      concurrent.map(async (one) => ({ ...one, ...(await member(one, proxy.port)) })),
    );
    await Promise.all((await sending).map((one, at) => sleep(delaysMs[at]).then(one.release)));
    const ran = await running;
    const after = await roles();
    expect(resultsOf(before, ran), JSON.stringify(ran)).toContainEqual(after);

    expect(await condition()).not.toEqual(basis);
    expect(await late?.release()).toBe(412);
    expect(await roles()).toEqual(after);
  },
);
