import { renameSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlFailure, metadctlOk } from '../../harness/metadctl.ts';
import { spawnMetad } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();

function initialCluster(...ids: readonly number[]): string[] {
  return ['--initial_cluster', ids.map((id) => `${id}=${cluster.node(id).addr}`).join(',')];
}

async function isReady(id: number): Promise<boolean> {
  return (await cluster.manage(id, 'GET', '/ready')).status === 200;
}

/** Waits until `/ready` of a node gives this reason for not being ready. */
function waits(id: number, reason: RegExp): Promise<true> {
  return waitUntil(async () => {
    const ready = await cluster.manage(id, 'GET', '/ready');
    return ready.status === 503 && reason.test(ready.text);
  }, `node ${id} to report ${reason}`);
}

test('a cluster is founded without a missing machine, which is added later', async () => {
  for (const id of [1, 2, 3]) await cluster.add(id);
  const words = initialCluster(1, 2, 3);
  for (const id of [1, 2]) cluster.launch(id, ...words);
  for (const id of [1, 2])
    await waits(
      id,
      id === 1
        ? /is waiting for node 3 .*metadctl member bootstrap --without 3/
        : /waiting for node 1 to propose/,
    );
  const endpoint = cluster.endpoints(2);
  expect(await metadctlFailure('member', 'bootstrap', ...endpoint, '--without', '1,3')).toMatch(
    /needs a majority/,
  );
  const found = (body: unknown) => cluster.post(2, '/found', body);
  expect((await found({ without: [1, 3] })).text, 'the body counts, too').toMatch(/needs a majority/);
  for (const body of [{ witout: [3] }, { without: 3 }, [3]]) expect((await found(body)).status).toBe(400);
  expect(await metadctlFailure('status', ...cluster.endpoints(2))).toMatch(
    /waiting for node 1 to propose the new cluster/,
  );
  expect(await metadctlOk('member', 'bootstrap', ...endpoint, '--without', '3')).toMatch(
    /created the cluster .* with nodes 1, 2/,
  );
  for (const id of [1, 2]) await cluster.ready(id);
  await cluster.write(1, 'first', 'day');

  cluster.launch(3, ...words);
  await waits(3, /has a cluster already, and the data directory of this node is empty/);
  expect(await cluster.addLearner(1, 3)).toHaveProperty('Ok');
  expect(await cluster.changeMembership(1, [1, 2, 3])).toHaveProperty('Ok');
  await cluster.ready(3);
  expect(await cluster.read(3, 'first')).toBe('day');
});

test('members with lost disks never found a second cluster, even as a majority', LONG_ONLY, async () => {
  for (const id of [2, 3]) await cluster.stop(id);
  for (const id of [2, 3]) renameSync(cluster.node(id).dataDir, `${cluster.node(id).dataDir}-unmounted`);
  for (const id of [2, 3]) cluster.launch(id, ...initialCluster(1, 2, 3));
  for (const id of [2, 3])
    await waits(id, /node 1 at .* has a cluster already.*check whether the disk is mounted/);
  // The same holds while the node that has the data is down.
  await cluster.stop(1);
  for (const id of [2, 3])
    await waits(id, id === 2 ? /node 1 has yet to propose|is waiting for node 1/ : /is waiting for node 1/);
  const { code } = await metadctl('member', 'bootstrap', ...cluster.endpoints(2));
  expect(code).toBe(1);

  for (const id of [2, 3]) await cluster.stop(id);
  for (const id of [2, 3]) {
    rmSync(cluster.node(id).dataDir, { recursive: true });
    renameSync(`${cluster.node(id).dataDir}-unmounted`, cluster.node(id).dataDir);
  }
  for (const id of [1, 2, 3]) cluster.launch(id);
  for (const id of [1, 2, 3]) await cluster.ready(id);
  expect(await cluster.read(2, 'first')).toBe('day');
});

test('a node that other machines can reach founds a cluster only on request', async () => {
  await cluster.add(7);
  await cluster.add(8);
  const exposed = (id: number) =>
    cluster.args(id).map((word) => (word === cluster.node(id).addr ? word.replace(/^.*:/, ':') : word));
  const silent = spawnMetad([...exposed(7), '--insecure']);
  const told = spawnMetad([...exposed(8), '--insecure', '--found']);
  await waits(
    7,
    /the data directory is empty.*run metadctl member bootstrap, or start the node with --found/,
  );
  expect(await metadctlOk('member', 'bootstrap', ...cluster.endpoints(7))).toMatch(/with node 7/);
  for (const id of [7, 8]) await waitUntil(() => isReady(id), `node ${id} to be ready`);
  await silent.end('SIGTERM');
  await told.end('SIGTERM');
});
