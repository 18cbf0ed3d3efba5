import { onTestFinished } from 'vitest';
import { Cluster } from '../../harness/cluster.ts';
import { formBehind, PeerNetwork } from '../causes/peer-network.ts';
import { SlowNodes } from '../causes/slow-nodes.ts';
import { untilHighestLevel } from '../feature-level.ts';

/** Starts three voters for one test. Tests cannot share them, because the rate of leadership transfers is limited. */
export async function startVoters(...flags: string[]) {
  const [cluster, network] = [new Cluster(), new PeerNetwork()];
  const slow = new SlowNodes(cluster, network);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') cluster.printLogs();
    slow.heal();
    await cluster.close();
    await network.close();
  });
  await formBehind(cluster, network, ...flags);
  await untilHighestLevel(cluster);
  const leader = await cluster.leader();
  const followers = cluster.ids.filter((id) => id !== leader) as [number, number];
  return { cluster, network, slow, leader, followers };
}

/** Why a node considers itself slow; null if it does not. */
export async function slowCause(cluster: Cluster, id: number): Promise<string | null> {
  const { text } = await cluster.manage(id, 'GET', '/metrics');
  return /^metad_slow\{cause="(\w+)"\} 1$/m.exec(text)?.[1] ?? null;
}

/** The value of a metric without labels. */
export async function metricOf(cluster: Cluster, id: number, name: string): Promise<number> {
  const { text } = await cluster.manage(id, 'GET', '/metrics');
  const [, value] = new RegExp(`^${name} (.+)$`, 'm').exec(text) ?? [];
  if (value === undefined) throw new Error(`node ${id} has no metric ${name}`);
  return Number(value);
}
