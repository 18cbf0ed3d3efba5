import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { type Reply, send, versionOf } from '../harness/http.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';
import { compilePreload } from './causes/preload.ts';
import { datingError, WallClocks } from './causes/wall-clocks.ts';
import { SHORT_LOG } from './kill-loop.ts';
import { Load } from './load/load.ts';
import { READER_IP } from './load/requests.ts';

// The wall clocks of some machines jump by hours, repeatedly.

const preload = compilePreload('jumping-clock');
const missing = 'missing' in preload ? preload.missing : null;

const HOUR_S = 3_600;
const WAIT_S = 1;
const cluster = useCluster();
let clocks: WallClocks;

beforeAll(async () => {
  if ('missing' in preload) return;
  clocks = new WallClocks(cluster, [1, 2, 3], preload.library);
  // On a busy machine, a leader may be delayed by a second. A short timeout would then cause elections that
  // look like an effect of the clocks.
  for (const id of [1, 2, 3]) await cluster.add(id, '--election_timeout', '4s', ...SHORT_LOG);
  await cluster.form(3);
});

function setClock(id: number, hours: number): void {
  clocks.set(id, hours * HOUR_S);
}

/** The clock error that a node shows in its Date header, in hours. */
async function shownHours(id: number): Promise<number> {
  const { headers } = await send({ port: cluster.node(id).ports.manage, path: '/health' });
  return Math.round((Date.parse(headers.date ?? '') - Date.now()) / (HOUR_S * 1000));
}

/** A write, with an idempotency key if there is one. */
function write(id: number, value: string, key?: string): Promise<Reply> {
  return send({
    port: cluster.node(id).ports.manage,
    method: 'PUT',
    path: '/v1/data/clock',
    headers: { 'Content-Type': 'application/json', ...(key === undefined ? {} : { 'Idempotency-Key': key }) },
    body: JSON.stringify(value),
  });
}

async function shownSkew(id: number): Promise<number> {
  const { text } = await cluster.manage(id, 'GET', '/metrics');
  return Number(/^metad_clock_skew_seconds (\S+)$/m.exec(text)?.[1]);
}

test(
  'a clock that is three days ahead does not affect the times in the history',
  skipFor(missing),
  async () => {
    const first = await write(1, 'first', 'key');
    expect(first.status).toBe(200);
    const wrong = await cluster.leader();
    setClock(wrong, 72);
    for (const leader of [wrong, (wrong % 3) + 1, wrong]) {
      await cluster.post(leader, '/transfer-leader', leader);
      await waitUntil(async () => (await cluster.leader()) === leader, `node ${leader} to lead`);
      const error = await datingError(cluster, leader, () => write(leader, `by ${leader}`));
      expect(Math.abs(error)).toBeLessThan(1);
    }
    // The state forgets keys after a day of its own time. The write would then be repeated.
    const repeated = await write(1, 'first', 'key');
    expect(repeated.headers).toMatchObject({ 'idempotency-replayed': 'true' });
    expect(versionOf(repeated)).toBe(versionOf(first));
    await waitUntil(async () => (await shownSkew(wrong)) > 71 * HOUR_S, 'the skew in the metrics');
    const warning = new RegExp(`the clock of node ${wrong} is \\d+\\.\\d seconds ahead`);
    for (const id of cluster.ids)
      await waitUntil(() => warning.test(cluster.process(id).log), `the warning of node ${id}`);
    setClock(wrong, 0);
    await waitUntil(
      () => cluster.process(wrong).log.includes(`the clock of node ${wrong} agrees`),
      'the clock to agree again',
    );
  },
);

test('clocks that jump by hours cause no election, no wrong answer and no early end of a wait', {
  ...skipFor(missing),
  ...LONG_ONLY,
}, async () => {
  const load = await Load.start(cluster, 'clock');
  await load.moreWrites();
  const leader = await cluster.leader();
  const followers = cluster.ids.filter((id) => id !== leader);
  const { current_term } = (await cluster.metrics(leader)).Ok;
  for (const [ofLeader, ofFollowers] of [
    [5, 0],
    [5, -7],
    [-100, 100],
    [0, 0],
  ] as const) {
    const started = performance.now();
    const waiting = cluster.metadata(leader, `/nothing?wait=true&timeout=${WAIT_S}`, READER_IP);
    setClock(leader, ofLeader);
    for (const id of followers) setClock(id, ofFollowers);
    await waitUntil(async () => (await shownHours(leader)) === ofLeader, 'the new time in an answer');
    await load.moreWrites();
    await waiting;
    expect(performance.now() - started, 'the wait must not end early').toBeGreaterThanOrEqual(
      WAIT_S * 1000 - 50,
    );
  }
  expect((await cluster.metrics(leader)).Ok.current_term, 'no election').toBe(current_term);
  expect(await load.problems()).toEqual([]);
});
