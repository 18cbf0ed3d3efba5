import type { Comparison } from '@metad/metad-api/client';
import { type ClusterView, isInvited, listNodes } from '../../../operator-shared/src/cluster-view.ts';
import {
  type Compared,
  compared,
  DISPUTE_REMEDY,
  dissentersOf,
  having,
  remedyWithoutWitnesses,
  resultOf,
  shortHash,
} from '../../../operator-shared/src/comparisons.ts';
import { chooseRows } from '../../../operator-shared/src/invited-learner-checks.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { EXIT } from '../framework/command-error.ts';
import { formatTable } from '../framework/output.ts';

/** A consistency check, and the state of the cluster right before it. */
export interface Checked {
  readonly comparison: Comparison;
  readonly view: ClusterView;
  /** Whether the queried node is a voter. A learner gets only the voters' hashes. */
  readonly isFromVoter: boolean;
}

export function nodesOf({ comparison, view }: Checked): Compared[] {
  return compared([...view.members, ...view.invited], comparison);
}

/** Returns the consistency check as `-o json` prints it. */
export function documentOf(checked: Checked) {
  const { index, time } = checked.comparison;
  const nodes = nodesOf(checked).map(({ id, role, isVoter, verdict, hash, unconfirmed_copy_of, damage }) => ({
    id,
    role,
    voter: isVoter,
    verdict,
    hash,
    unconfirmed_copy_of,
    damage,
  }));
  return { result: resultOf(checked.comparison, checked.view), index, time, nodes };
}

/** Formats a row for each member. Of many invited learners, it shows only some that don't agree. */
export function tableOf(checked: Checked): string {
  const { comparison, view } = checked;
  const shown = chooseRows(view, ({ id }) => comparison.nodes[id]?.verdict !== 'agrees');
  const rows = compared([...view.members, ...shown], comparison).map((node) => [
    String(node.id),
    node.role,
    node.verdict,
    node.hash === null ? '-' : shortHash(node.hash),
    noteOn(node, checked),
  ]);
  const omitted = view.invited.length - shown.length;
  return [
    formatTable([['NODE', 'ROLE', 'VERDICT', 'HASH', ''], ...rows]).replace(/ +$/gm, ''),
    ...(omitted > 0
      ? [`-o json also shows ${plural(omitted, 'invited learner')} omitted from this table`]
      : []),
  ].join('\n');
}

function noteOn(node: Compared, { isFromVoter }: Checked): string {
  const { verdict, hash, damage, role, isVoter, isConnected, unconfirmed_copy_of: source } = node;
  if (verdict !== 'absent') {
    if (hash === null) return 'its state database is corrupt';
    return source === null || verdict === 'agrees'
      ? ''
      : `its data was copied from node ${source}, and is not confirmed yet`;
  }
  if (role === 'quarantined') return 'excluded from the cluster until it is rebuilt';
  if (damage !== null) return printable(damage);
  if (!isVoter && !isFromVoter)
    return 'learners report their hashes only to voters; specify a voter in --endpoints';
  return isConnected ? 'it has not reported in time' : 'not connected';
}

export interface Conclusion {
  /** It claims only what was compared. */
  readonly text: string;
  readonly exitCode: number;
}

/** As in `check health`, an invited learner is named, but does not change the exit code. */
export function conclude(checked: Checked): Conclusion {
  const nodes = nodesOf(checked);
  const result = resultOf(checked.comparison, checked.view);
  const dissenters = dissentersOf(checked.comparison, checked.view);
  if (dissenters.length > 0)
    return {
      text: `the data of ${listNodes(dissenters)} differs from the data of the only voter; ${DISPUTE_REMEDY}`,
      exitCode: dissenters.every(isInvited) ? EXIT.done : EXIT.failed,
    };
  const remedy = remedyWithoutWitnesses(checked.comparison, checked.view);
  if (result === 'disputed' || remedy !== null)
    return { text: `no majority confirms the data; ${remedy ?? DISPUTE_REMEDY}`, exitCode: EXIT.failed };
  const [outvoted, absent] = [having('outvoted', nodes), having('absent', nodes)];
  const text = [
    describeAgreement(result, having('agrees', nodes), nodes.length),
    ...(outvoted.length > 0 ? [`different data on ${listNodes(outvoted)}`] : []),
    ...(absent.length > 0 ? [`not compared: ${listNodes(absent)}`] : []),
  ].join('; ');
  const isTrusted = (node: Compared) => !isInvited(node);
  const quarantined = nodes.filter((node) => isTrusted(node) && node.role === 'quarantined');
  if (quarantined.length > 0)
    return {
      text: `${text}. In quarantine: ${listNodes(quarantined)}; metadctl check health says what to do. A node in quarantine takes no part in the cluster until you rebuild or repair it`,
      exitCode: EXIT.failed,
    };
  const differs = ({ verdict, damage }: Compared) =>
    verdict === 'outvoted' || (verdict === 'absent' && damage !== null);
  if (nodes.filter(isTrusted).some(differs))
    return {
      text: `${text}. A node whose data differs stops serving; to follow its repair, run metadctl check health`,
      exitCode: EXIT.failed,
    };
  return { text, exitCode: result === 'incomplete' || absent.some(isTrusted) ? EXIT.unavailable : EXIT.done };
}

/** Says why the rows of a voter can't replace those of the others, or returns null. */
export function whyNotTrusted(checked: Checked, voter: number): string | null {
  const node = nodesOf(checked).find(({ id }) => id === voter);
  if (node?.role === 'quarantined') return 'it is in quarantine';
  if (node === undefined || node.verdict === 'absent')
    return node?.damage
      ? `it is waiting for a repair: ${printable(node.damage)}`
      : 'it has not reported a hash of its data';
  if (node.hash === null) return 'its state database is corrupt';
  return node.verdict === 'outvoted' ? 'its data differs from the data of a majority of the voters' : null;
}

/** Whether a member has replaced its state between two consistency checks, as far as its status shows. */
export function wasRepairedBetween(earlier: Checked, later: Checked, member: number): boolean {
  const [before, after] = [earlier, later].map(({ view }) => view.members.find(({ id }) => id === member));
  if (!before?.status || !after?.status) return false;
  return before.status.last_repair?.time !== after.status.last_repair?.time;
}

function describeAgreement(result: Comparison['result'], agreeing: readonly Compared[], all: number): string {
  if (result === 'incomplete') return 'too few voters can confirm the data';
  if (result === 'alone')
    return `${listNodes(agreeing)} has no other node to compare its data with. Its database passes SQLite's checks and matches its checksums`;
  if (agreeing.length === all) return `all ${all} nodes have the same data`;
  return `${listNodes(agreeing)} ${agreeing.length === 1 ? 'has the confirmed data' : 'have the same data'}`;
}
