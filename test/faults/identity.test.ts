import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { KEY_FOLDER } from '../../packages/cluster-api/src/vm/signing/own-keys.ts';
import { useCluster } from '../harness/cluster.ts';
import { askToken, decoded, keySetOf, verified } from '../harness/identity-verifier.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import { startLearner } from './learner.ts';

const HOSTS = Array.from({ length: 100 }, (_, i) => ({ name: `host-${i}`, address: `10.0.0.${i + 1}` }));
const [REPLACED, LEARNER, NEWCOMER] = [3, 4, 5];
const SECONDS = 10;

const cluster = useCluster();

const kidOf = (token: string) => String(decoded(token.split('.')[0]).kid);
const expiryOf = (token: string) => Number(decoded(token.split('.')[1]).exp) * 1000;

test('through rotations, a leader kill and a replaced voter, each token verifies until it expires', {
  ...LONG_ONLY,
  timeout: 600_000,
}, async () => {
  await cluster.form(3);
  await startLearner(cluster, LEARNER);
  const manage = cluster.client([1, 2, 3], { timeoutMs: 60_000 });
  await manage.identity.put({ issuer: 'https://id.example.com', lifetime: SECONDS, rotation: SECONDS });
  const identity = { audiences: ['vault'] };
  await manage.batch({
    do: HOSTS.map(({ name, address }) => ({
      put: `/v1/hosts/${name}`,
      value: { addresses: [address], identity },
    })),
  });

  const tokens: { readonly token: string; readonly name: string }[] = [];
  const statuses: Record<string, number> = {};
  const violations: string[] = [];
  let [isRunning, mayBeWithdrawn, checks] = [true, false, 0];
  let serving = [1, 2, 3, LEARNER];
  const anyNode = () => serving[Math.floor(Math.random() * serving.length)] ?? 1;
  const guest = async (first: number): Promise<void> => {
    for (let turn = first; isRunning; turn += 1) {
      const { name = '', address = '' } = HOSTS[turn % HOSTS.length] ?? {};
      const [asked] = await Promise.allSettled([askToken(cluster, anyNode(), address)]);
      const status = asked.status === 'fulfilled' ? asked.value.status : 'no answer';
      statuses[status] = (statuses[status] ?? 0) + 1;
      if (asked.status === 'fulfilled' && status === 200) tokens.push({ token: asked.value.text, name });
      else await sleep(20);
    }
  };
  // Any line counts: during an election a node can't know whether it has published a key.
  const isOfReplaced = (kid: string) => cluster.process(REPLACED).log.includes(`"key":"${kid}"`);
  /** Each token's signature is checked once. Its key is looked for in every key set that is fetched while it is valid. */
  const verifier = async (): Promise<void> => {
    for (let checked = 0; isRunning; await sleep(100)) {
      const issued = tokens.slice();
      const keySet = await keySetOf(cluster, anyNode());
      const [now, kids] = [Date.now(), new Set(keySet.keys.map(({ kid }) => kid))];
      for (const [at, { token, name }] of issued.entries()) {
        if (expiryOf(token) <= now) continue;
        checks += 1;
        if (!kids.has(kidOf(token))) {
          if (!mayBeWithdrawn || !isOfReplaced(kidOf(token))) violations.push(`no key for ${token}`);
        } else if (at >= checked && verified(token, keySet)?.name !== name)
          violations.push(`invalid: ${token}`);
      }
      checked = issued.length;
    }
  };
  /** Waits until keys that were unknown so far have signed. */
  const rotated = async (keys: number): Promise<void> => {
    const kids = () => new Set(tokens.map(({ token }) => kidOf(token))).size;
    const enough = kids() + keys;
    await waitUntil(() => kids() >= enough, `${keys} more keys`, 120_000);
  };
  const faults = async (): Promise<void> => {
    await rotated(6);
    const leader = await cluster.leader([1, 2, 3]);
    await cluster.kill9(leader);
    await rotated(2);
    await cluster.start(leader);
    await manage.identity.rotate({ after: 2 });
    await rotated(3);
    await startLearner(cluster, NEWCOMER);
    mayBeWithdrawn = true;
    await waitUntil(
      async () => 'Ok' in (await cluster.changeMembership(1, [1, 2, NEWCOMER])),
      'the new voter',
    );
    serving = [1, 2, LEARNER, NEWCOMER];
    await rotated(9);
    const folder = join(cluster.node(REPLACED).dataDir, KEY_FOLDER);
    await waitUntil(() => readdirSync(folder).length === 0, 'the removed node to delete its keys');
  };
  const load = [verifier(), ...[0, 25, 50, 75].map(guest)];
  await Promise.all([
    ...load,
    faults().finally(() => {
      isRunning = false;
    }),
  ]);

  console.info({ statuses, checks, keys: new Set(tokens.map(({ token }) => kidOf(token))).size });
  expect(violations.slice(0, 3)).toEqual([]);
  expect(
    Object.keys(statuses).filter((status) => !['200', '429', '503', 'no answer'].includes(status)),
  ).toEqual([]);
  expect(new Set((await manage.identity.get()).keys.map(({ node }) => node))).toEqual(
    new Set([1, 2, NEWCOMER]),
  );
});
