import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStatus, Comparison } from '@metad/metad-api/client';
import { acceptEdits } from '../../packages/kv-store/test/support/checksums.ts';
import type { Cluster } from './cluster.ts';
import { send } from './http.ts';
import { waitUntil } from './wait-until.ts';

/** The state file of a node that has stopped cleanly. */
export function stateFileOf(cluster: Cluster, id: number): string {
  const { dataDir } = cluster.node(id);
  const generationOf = (name: string) => Number(/\d+/.exec(name)?.[0] ?? 1);
  const names = readdirSync(dataDir).filter((name) => /^state(-\d+)?\.db$/.test(name));
  return join(dataDir, names.sort((a, b) => generationOf(b) - generationOf(a))[0] ?? 'state.db');
}

/** Changes each place of the file that has the text, as a disk would: SQLite's own checks can't tell. */
export function replaceBytes(file: string, text: string, other: string): void {
  const bytes = readFileSync(file);
  if (!bytes.includes(text) || text.length !== other.length)
    throw new Error(`can't replace ${text} in ${file}`);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) bytes.write(other, at);
  writeFileSync(file, bytes);
}

/** Makes a value wrong, and gives it a valid checksum, as faulty memory could. Only a comparison of the nodes can tell. */
export function replaceUnnoticed(file: string, text: string, other: string): void {
  replaceBytes(file, text, other);
  acceptEdits(file);
}

/** Stops a node, damages its state file, and starts it without waiting. */
export async function damage(
  cluster: Cluster,
  id: number,
  change: (file: string) => void,
  ...flags: string[]
) {
  await cluster.converged();
  await cluster.stop(id);
  change(stateFileOf(cluster, id));
  cluster.launch(id, ...flags);
}

export function statusOf(cluster: Cluster, id: number): Promise<ClusterStatus> {
  return cluster.client([id]).cluster.status();
}

/** Compares until all running nodes have taken part. A node that has just started may be absent at first. */
export function compareAll(cluster: Cluster, ids = cluster.runningIds): Promise<Comparison> {
  return waitUntil(async () => {
    const comparison = await cluster.client([await cluster.leader()]).cluster.compare();
    return ids.every((id) => comparison.nodes[id]?.verdict !== 'absent') && comparison;
  }, `a comparison of nodes ${ids}`);
}

export function verdictsOf({ nodes }: Comparison): Record<string, string> {
  return Object.fromEntries(Object.entries(nodes).map(([id, { verdict }]) => [id, verdict]));
}

export async function repaired(cluster: Cluster, id: number): Promise<ClusterStatus> {
  const status = await waitUntil(async () => {
    const now = await statusOf(cluster, id);
    return now.last_repair && now.damage === null && now;
  }, `the repair of node ${id}`);
  await cluster.ready(id);
  return status;
}

/** Waits until a node holds this many long polls and streams. */
export async function untilWaiting(cluster: Cluster, id: number, count: number): Promise<void> {
  const metrics = () => send({ port: cluster.node(id).ports.manage, path: '/metrics' });
  await waitUntil(
    async () => (await metrics()).text.includes(`\nmetad_waiters ${count}\n`),
    `${count} waits`,
  );
}
