import type { Comparison } from '@metad/metad-api/client';
import { expect } from 'vitest';
import { isLong } from '../runner/effort.ts';
import type { Cluster } from './cluster.ts';
import { json } from './http.ts';
import { waitUntil } from './wait-until.ts';

/**
 * Flags with which comparisons meet the faults of a test. Each comparison starts a thread on every node, so there are
 * fewer where tests share the machine. Releases without comparisons refuse these flags.
 */
export const OFTEN_COMPARED = ['--compare_interval', isLong || process.env.FAULTS_ROUNDS ? '3s' : '10s'];

/** Lets the nodes compare their rows. Throws if this node can't answer. */
export async function compareThrough(cluster: Cluster, id: number): Promise<Comparison> {
  const reply = await cluster.post(id, '/compare', {});
  if (reply.status !== 200) throw new Error(`node ${id} did not compare: ${reply.status} ${reply.text}`);
  return (json(reply) as { Ok: Comparison }).Ok;
}

/** When a node has last replaced a damaged state, in seconds; 0 = never. Also works for an invited learner. */
export function lastRepairOf(cluster: Cluster, id: number): Promise<number> {
  return waitUntil(async () => {
    const { text } = await cluster.manage(id, 'GET', '/metrics');
    const seconds = /^metad_last_repair_timestamp_seconds (\S+)$/m.exec(text)?.[1];
    return seconds === undefined ? null : Number(seconds);
  }, `the metrics of node ${id}`);
}

/**
 * For the end of a test without damage: all members have equal rows, and no node was ever repaired. All members must run
 * this release.
 */
export async function expectNoFalseAlarm(cluster: Cluster): Promise<void> {
  const trusted = cluster.runningIds.filter((id) => !cluster.node(id).isInvited);
  const comparison = await waitUntil(async () => {
    const one = await compareThrough(cluster, await cluster.leader(trusted));
    // A node that has just started may be absent.
    const verdicts = new Set(Object.values(one.nodes).map(({ verdict }) => verdict));
    return (verdicts.has('outvoted') || verdicts.has('disputed') || !verdicts.has('absent')) && one;
  }, 'a comparison of all members');
  expect(comparison.result, JSON.stringify(comparison)).toBe('equal');
  for (const id of cluster.runningIds)
    expect(await lastRepairOf(cluster, id), `the repair of node ${id}`).toBe(0);
}
