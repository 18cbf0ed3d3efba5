import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { verifyBackup } from '@metad/kv-store/internal';
import type { Cluster } from '../../harness/cluster.ts';
import { send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { trustedIds } from '../learner.ts';

const MAX_RETRIES = 10;

/**
 * Returns the data of all trusted nodes at one version. Throws if they differ. No client may write meanwhile, but the
 * nodes may create a version by themselves, as they do after a repair.
 */
export async function agreedContent(cluster: Cluster): Promise<ReadonlyMap<string, string>> {
  await cluster.converged(trustedIds(cluster, cluster.runningIds));
  const readStates = () => Promise.all(trustedIds(cluster).map((id) => contentOf(cluster, id)));
  let states = await readStates();
  // Unlike this loop, `waitUntil` would hide a read that fails.
  for (let retries = 0; differInVersionOnly(states); retries += 1) {
    if (retries === MAX_RETRIES) throw new Error('the nodes do not reach one version');
    await cluster.converged(trustedIds(cluster, cluster.runningIds));
    states = await readStates();
  }
  const [first, ...others] = states;
  if (first === undefined) throw new Error('there is no node');
  for (const other of others) {
    if (first.text === other.text) continue;
    const keys = new Set([...first.content.keys(), ...other.content.keys()]);
    const different = [...keys].filter((key) => first.content.get(key) !== other.content.get(key));
    throw new Error(`nodes ${first.id} and ${other.id} differ in the keys [${different}]`);
  }
  return first.content;
}

function differInVersionOnly(states: readonly { version: number; text: string }[]): boolean {
  const versions = new Set(states.map(({ version }) => version));
  return versions.size > 1 && new Set(states.map(({ text }) => text)).size === 1;
}

async function contentOf(cluster: Cluster, id: number) {
  const content = await cluster.readAll(id);
  const port = cluster.node(id).ports.cluster;
  const reply = await send({ port, path: '/read-all?consistency=local', headers: cluster.authorization });
  return { id, content, version: versionOf(reply), text: reply.text };
}

/** Takes a snapshot of each node at the same log index. Throws if their digests differ. */
export async function compareDigests(cluster: Cluster): Promise<void> {
  const manifests = await waitUntil(async () => {
    const taken = await Promise.all(cluster.ids.map((id) => takeSnapshot(cluster, id)));
    return new Set(taken.map(({ meta }) => meta.last.index)).size === 1 && taken;
  }, 'snapshots of all nodes at one index');
  const digests = manifests.map(({ digest }) => digest);
  if (new Set(digests).size > 1) throw new Error(`the digests of nodes ${cluster.ids} differ: ${digests}`);
}

async function takeSnapshot(cluster: Cluster, id: number) {
  const reply = await cluster.post(id, '/snapshot', null);
  if (reply.status !== 200)
    throw new Error(`node ${id} failed to take a snapshot: ${reply.status} ${reply.text}`);
  const folder = join(cluster.node(id).dataDir, 'snapshots');
  const [file, ...others] = readdirSync(folder).filter((name) => name.endsWith('.db'));
  if (file === undefined || others.length > 0)
    throw new Error(`expected exactly one snapshot in ${folder}: ${others}`);
  return verifyBackup(join(folder, file));
}
