import type { AppliedState, Rollout, SilentNode } from '@metad/metad-api/client';
import { formatMs } from '../../../common/values/values.ts';

interface AdviceFlags {
  readonly wait?: true;
  readonly active?: number;
  readonly applied?: true;
}

/**
 * Returns the lines of advice for `metadctl rollout`: what the counts don't show, and what the operator can do next. A
 * rollout tells which hosts were sent the changes of a version; rollout.ts describes their states.
 */
export function adviceOn(rollout: Rollout<AppliedState>, flags: AdviceFlags): string[] {
  // `exact` is false if the cluster no longer knows the changes of the version `unkept`: this version or a later one.
  const { version, counts, hosts, silent: unreachable, exact, unkept = version } = rollout;
  const supersedingVersion = [rollout, ...hosts].find(({ supersededBy }) => supersededBy)?.supersededBy;
  const lines = adviceOnClaims(rollout, flags);
  if (supersedingVersion)
    lines.push(
      `Version ${supersedingVersion} has replaced this one. Follow it with metadctl rollout ${supersedingVersion}${flags.applied ? ' --applied' : ''}, or make the change again.`,
    );
  else if (counts.behind > 0 && flags.wait)
    lines.push(
      'metadctl requests HOST shows how a host asks. --active TIME leaves out those that have stopped asking earlier.',
    );
  if (counts.unknown > 0) lines.push(...unreachable.map((node) => adviceOnUnreachable(node, flags)));
  if (counts.unknown > 0 && unreachable.length === 0) {
    lines.push(
      'A host that never asks stays unknown. --active TIME counts only recent requests and restarts.',
    );
    if (flags.applied)
      lines.push('So does one that asks a node of release 0.4.0. metadctl status shows the releases.');
  }
  if (exact) return lines;
  return [
    ...lines,
    unkept === version
      ? 'The changes of this version are not kept, so it counts as a change of everything.'
      : `The changes of the later version ${unkept} are not kept, and may have replaced these. Follow that version too.`,
  ];
}

/** Advises on hosts that have reported a failure, or have not yet claimed to have applied the version. */
function adviceOnClaims({ version, counts }: Rollout<AppliedState>, { applied }: AdviceFlags): string[] {
  if (counts.failed)
    return [
      `The log of a failed host has the cause. Correct it there or in the data, or run metadctl undo ${version}.`,
    ];
  if (!applied || counts.delivered === 0) return [];
  return [
    'A delivered host has not said that it has applied the version. Check its metad-agent, or add applied=VERSION to its requests.',
    'Without --applied, it passes. --active TIME leaves out hosts that have stopped asking earlier.',
  ];
}

function adviceOnUnreachable({ node, awaySince }: SilentNode, { active }: AdviceFlags): string {
  const remedy = `start or repair it, or run metadctl member remove ${node} and use --active TIME`;
  if (awaySince === undefined) return `Node ${node} may have requests that count: ${remedy}.`;
  const awayMs = Math.max(1, Math.floor((Date.now() - Date.parse(awaySince)) / 1000)) * 1000;
  const shorter = active === undefined || active >= awayMs ? 'with an --active time below that' : 'again';
  return `Node ${node} has been away for ${formatMs(awayMs)}. Run this ${shorter} to leave it out, or start it.`;
}
