import { randomBytes } from 'node:crypto';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { sharedKeyOf } from '../../../packages/cluster-api/src/tls/shared-key.ts';
import { useCluster } from '../../harness/cluster.ts';
import { dialAsStranger } from '../../harness/dial.ts';
import { send } from '../../harness/http.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import { whenReloaded } from './reload.ts';

// The procedure in docs/operations/access.md.

const OLD = randomBytes(32).toString('hex');
const NEW = randomBytes(32).toString('hex');

const cluster = useCluster();
let directory: string;

beforeAll(async () => {
  directory = cluster.scratch('tokens');
  for (const id of [1, 2, 3]) {
    await install(id, OLD);
    const file = join(directory, `${id}`);
    await cluster.add(id, '--cluster_token_file', file, '--manage_token_file', file);
  }
  await cluster.form(3);
});

async function install(id: number, ...tokens: string[]): Promise<void> {
  const file = join(directory, `${id}`);
  await writeFile(`${file}.new`, `${tokens.join('\n')}\n`, { mode: 0o600 });
  await rename(`${file}.new`, file);
}

/** Changes the files of all nodes. They notice it at different times, and until then have different tokens. */
function change(...tokens: string[]): Promise<void> {
  return whenReloaded(cluster, async () => {
    for (const id of cluster.ids) await install(id, ...tokens);
  });
}

/** Writes and reads through both ports of a node. Returns their statuses. */
async function use(id: number, token: string): Promise<number[]> {
  const { manage, cluster: port } = cluster.node(id).ports;
  const headers = { Authorization: `Bearer ${token}` };
  const write = { Put: { key: `through/${id}`, value: 'x' } };
  const replies = [
    await send({ port, method: 'POST', path: '/write', headers, body: JSON.stringify(write) }),
    await send({ port, path: '/read-all', headers }),
    await send({ port: manage, method: 'PUT', path: `/v1/data/${id}`, headers, body: '1' }),
    await send({ port: manage, path: `/v1/data/${id}`, headers }),
  ];
  return replies.map(({ status }) => status);
}

/** Tries to open a link to node 1 with a token. Returns the reason of the refusal. */
async function linkWith(token: string): Promise<string> {
  const ways = [{ type: 'sharedKey', sharedKey: sharedKeyOf(token) }] as const;
  const outcome = await dialAsStranger({ addr: cluster.node(1).addr, token, ways });
  return 'reason' in outcome ? outcome.reason : outcome.type;
}

test('the token is changed under load, and no request fails', LONG_ONLY, async () => {
  const stopped = new AbortController();
  let token = OLD;
  let rounds = 0;
  const load = async (id: number): Promise<void> => {
    while (!stopped.signal.aborted) {
      expect(await use(id, token), `node ${id}`).toEqual([200, 200, 200, 200]);
      rounds += 1;
      await setTimeout(10);
    }
  };
  const loads = Promise.all(cluster.ids.map(load));
  const steps = async (): Promise<void> => {
    await change(OLD, NEW);
    for (const known of [OLD, NEW]) expect(await linkWith(known)).toContain('not a member of this cluster');
    token = NEW;
    await change(NEW, OLD);
    await change(NEW);
  };
  await Promise.race([loads, steps()]);
  stopped.abort();
  await loads;
  expect(rounds).toBeGreaterThan(30);

  for (const id of cluster.ids) expect(await use(id, OLD)).toEqual([401, 401, 401, 401]);
  expect(await linkWith(OLD)).toContain('another cluster token');
  // New links work with the new token alone.
  await cluster.stop(3);
  await cluster.start(3);
  expect(await use(3, NEW)).toEqual([200, 200, 200, 200]);
});
