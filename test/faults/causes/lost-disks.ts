import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Disks that lose data which their nodes have acknowledged. The other nodes must refuse such a node until it
// is removed and added again.

/** Deletes only the contents, because the directory may be a mount point. */
function empty(folder: string): void {
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
}

/** Restarts a node with an empty disk, and replaces it as the documentation describes. */
export async function loseDisk(cluster: Cluster, id: number): Promise<void> {
  await cluster.kill9(id);
  empty(cluster.node(id).dataDir);
  cluster.launch(id);
  await reports(cluster, id, /has a cluster already, and the data directory of this node is empty/);
  await replace(cluster, id);
}

/** Restarts a node with an earlier copy of its disk, and replaces it. */
export async function setBackDisk(cluster: Cluster, id: number): Promise<void> {
  const { dataDir } = cluster.node(id);
  const copy = join(cluster.scratch('copy'), 'disk');
  await cluster.kill9(id);
  mkdirSync(copy);
  cpSync(dataDir, copy, { recursive: true });
  cluster.launch(id);
  await cluster.ready(id);
  const through = cluster.ids.find((other) => other !== id) ?? 0;
  // Read through this node, so that it has applied the entry.
  await cluster.write(through, 'before/it/was/set/back', String(id));
  await cluster.read(id, 'before/it/was/set/back');
  await cluster.post(through, '/write', { Del: { key: 'before/it/was/set/back' } });
  await cluster.kill9(id);
  empty(dataDir);
  cpSync(copy, dataDir, { recursive: true });
  rmSync(copy, { recursive: true });
  cluster.launch(id);
  await reports(cluster, id, /quarantined, because its disk was rolled back/);
  await cluster.kill9(id);
  empty(dataDir);
  cluster.launch(id);
  await replace(cluster, id);
}

async function reports(cluster: Cluster, id: number, reason: RegExp): Promise<void> {
  const shows = async () => reason.test((await cluster.manage(id, 'GET', '/ready')).text);
  await waitUntil(shows, `node ${id} to report ${reason}`);
}

async function replace(cluster: Cluster, id: number): Promise<void> {
  const others = cluster.ids.filter((other) => other !== id);
  const [through = 0] = others;
  const { addr } = (await cluster.metrics(through)).Ok.membership_config.membership.nodes[id] ?? {};
  if (addr === undefined) throw new Error(`node ${id} is not a member`);
  // Retries, because the leader may have just changed, or another membership change may be in progress.
  const until = async (name: string, change: () => Promise<object>) =>
    waitUntil(async () => 'Ok' in (await change()), `${name} of node ${id}`);
  await until('removal', () => cluster.changeMembership(through, others));
  await until('addition', () => cluster.addLearner(through, id, addr));
  await until('promotion', () => cluster.changeMembership(through, cluster.ids));
}
