import { isVoter, type NodeId } from '@metad/raft-core';
import type { Round } from '../../../packages/cluster-api/src/node/integrity/round.ts';
import { Violation } from '../../../packages/raft-core/simulation/invariant.ts';
import { isMinority } from '../../../packages/raft-core/simulation/minority.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';

/** Enough for a few of the leader's pauses between two attempts at a repair. */
const MAX_TICKS = 900;
const COMPARE_TICKS = 10;
const RENEWAL_TICKS = 100;

/** Does what `POST /compare` does. Never settles if the process ends first. */
export async function compare({ running }: Machine, trusted: NodeId | null): Promise<Round | null> {
  if (running === null) return null;
  const { process, parts } = running;
  await process.sleep(0);
  process.note(() => `is asked to compare, trusting ${trusted ?? 'nobody'}`);
  if ((await parts.node.readBarrier()).type !== 'ready') return null;
  const round = await parts.dataChecks.comparisons.compare(trusted);
  if (round !== null) process.met(`comparison: ${round.verdict.result}`);
  return round;
}

/**
 * Without faults, all members must get equal states. The operator asks for the comparisons that the schedule would
 * bring hours later. A node that has drifted or set its state aside gets no help, unless too few witnesses are left: only then
 * does the operator trust a voter.
 */
export async function expectRepairs(cluster: Cluster): Promise<void> {
  const { world, machines } = cluster;
  let ticks = 0;
  const isRepaired = await world.until(() => {
    for (const machine of machines) machine.start();
    if (areEqual(cluster)) return true;
    if (ticks++ % COMPARE_TICKS === 0) void help(cluster);
    return false;
  }, MAX_TICKS);
  if (!isRepaired)
    throw new Violation('repair', `the states stay unequal without faults: ${cluster.describe()}`);
  // Only members can report damage, because the cluster accepts no connection from a removed node.
  const { checks, damageChecks, members } = cluster;
  const discarded = Math.max(...members.flatMap(({ id }) => damageChecks.discardedVersions.get(id) ?? []));
  if (!(await world.until(() => checks.latest.renewedAt > discarded, RENEWAL_TICKS)))
    throw new Violation('renewal', `guests may keep wrong values of version ${discarded}`);
}

/** `Checks` compares all but the flaws. */
function areEqual({ members }: Cluster): boolean {
  return !members.some(isSetAside) && new Set(members.map(({ disk }) => disk.flaw?.id)).size <= 1;
}

function isSetAside({ running }: Machine): boolean {
  return running?.store.damage !== null;
}

async function help(cluster: Cluster): Promise<void> {
  const { world, checks, damageChecks, members } = cluster;
  const candidates = members.filter(
    (one) => !isSetAside(one) && isVoter(checks.latest.membership.membership, one.id),
  );
  const best =
    candidates.find(({ isDamaged }) => !isDamaged) ??
    candidates.find(({ disk }) => disk.flaw?.kind === 'silent' || disk.flaw?.kind === 'drift');
  if (best === undefined) return;
  const hasHiddenFlaw = members.some(
    (one) => !isSetAside(one) && !one.hasDrifted && one.disk.flaw?.id !== best.disk.flaw?.id,
  );
  if (!hasHiddenFlaw && hasWitnesses(cluster)) return;
  const result = (await compare(best, null))?.verdict.result;
  if ((result !== 'disputed' && result !== 'incomplete') || hasWitnesses(cluster) || areEqual(cluster))
    return;
  if (best.disk.flaw !== null) damageChecks.undetectable.add(best.disk.flaw.id);
  if ((await compare(best, best.id)) !== null) world.coverage.met('voter trusted');
}

/** Whether a quorum is intact, and no unconfirmed copy. A lone voter is no witness. */
function hasWitnesses({ machines, configs }: Cluster): boolean {
  if (new Set(configs.flat()).size === 1) return false;
  const others = machines.filter(
    ({ isDamaged, disk }) => isDamaged || disk.record.unconfirmedCopyOf !== null,
  );
  return isMinority(
    others.map(({ id }) => id),
    configs,
  );
}
