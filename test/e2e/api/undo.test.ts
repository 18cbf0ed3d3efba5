import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import { json } from '../../harness/http.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// A large deletion and its undo, on three nodes.

const LEAVES = 100_000;
const ROUNDS = 3;
const cluster = useCluster();

beforeAll(() => cluster.form(3, '--heartbeat_interval', '50ms', '--propose_timeout', '60s'));

async function leadership(id: number): Promise<unknown> {
  const { current_term, current_leader } = (await cluster.metrics(id)).Ok;
  return { current_term, current_leader };
}

/** The number of leaves on the node. */
async function countLeaves(id: number): Promise<number> {
  return (await cluster.readAll(id)).size;
}

test('a large deletion and its undo cause no election and do not block writes', LONG_ONLY, async () => {
  for (let top = 0; top < 2; top++) {
    const hosts = Object.fromEntries(Array.from({ length: LEAVES / 2 }, (_, i) => [`host-${i}`, `10.${i}`]));
    expect((await cluster.manage(1, 'PUT', `/v1/data/site-${top}`, hosts)).status).toBe(200);
  }
  const before = await leadership(1);
  let acknowledged = 0;
  let isDone = false;
  const writing = (async () => {
    while (!isDone) {
      await cluster.write(1 + (acknowledged % 3), 'beside/it', String(acknowledged));
      acknowledged += 1;
    }
  })();
  for (let round = 0; round < ROUNDS; round++) {
    const deleted = await cluster.manage(2, 'DELETE', '/v1/data?subs=site-0,site-1');
    expect([deleted.status, json(deleted)]).toEqual([200, { code: 200, type: 'OK' }]);
    expect(await countLeaves(3)).toBe(1);
    const version = Number(deleted.headers['x-metad-version']);
    expect((await cluster.manage(3, 'POST', '/v1/undo', { version })).status).toBe(200);
    expect(await countLeaves(1)).toBe(LEAVES + 1);
  }
  isDone = true;
  await writing;
  expect(acknowledged).toBeGreaterThan(10);
  expect(await leadership(1)).toEqual(before);
  await expectNoFalseAlarm(cluster);
});
