import type { SilentNode } from '@metad/metad-api/client';
import { formatMs } from '../../../common/values/values.ts';
import { plural } from '../../shared/text.ts';
import { countHosts, type GateFlags, type GateResult } from './rollout-gate.ts';

/**
 * Returns the lines of advice for `metadctl rollout`: what the counts don't show, and what the operator can do next. A
 * rollout tells which hosts were sent the changes of a version; rollout.ts describes their states.
 */
export function adviceOn(rollout: GateResult, flags: GateFlags): string[] {
  // `exact` is false if the cluster no longer knows the changes of the version `unkept`: this version or a later one.
  const { version, counts, hosts, silent: unreachable, exact, unkept = version } = rollout;
  const supersedingVersion = [rollout, ...hosts].find(({ supersededBy }) => supersededBy)?.supersededBy;
  const lines = [...adviceOnFailures(rollout, flags), ...adviceOnClaims(rollout, flags)];
  if (supersedingVersion)
    lines.push(
      `Version ${supersedingVersion} has replaced this one. Follow it with metadctl rollout ${supersedingVersion}${flags.applied ? ' --applied' : ''}, or make the change again.`,
    );
  else if (counts.behind > 0 && flags.wait)
    lines.push(
      'metadctl requests HOST shows how a host asks. --active TIME leaves out those that have stopped asking earlier.',
    );
  if (counts.unknown > 0) lines.push(...unreachable.map((node) => adviceOnUnreachable(node, flags)));
  if (counts.unknown > 0 && unreachable.length === 0 && !supersedingVersion)
    lines.push(
      'A host that never asks stays unknown. --active TIME counts only recent requests and restarts, but a stuck host then passes as idle.',
    );
  if (exact) return lines;
  return [
    ...lines,
    unkept === version
      ? 'The changes of this version are not kept, so it counts as a change of everything.'
      : `The changes of the later version ${unkept} are not kept, and may have replaced these. Follow that version too.`,
  ];
}

/** Advises on failed hosts. An undo is advised only if the version is to blame for some. */
function adviceOnFailures(rollout: GateResult, flags: GateFlags): string[] {
  const { version, counts, failingBefore = 0, hosts } = rollout;
  const blamed = hosts.filter(({ state, failingSince }) => state === 'failed' && !failingSince);
  const lines: string[] = [];
  if (blamed.length > 0 && blamed.every(({ lockedOut }) => lockedOut))
    lines.push(`Give the hosts their access back, or run metadctl undo ${version}.`);
  else if ((counts.failed ?? 0) > failingBefore)
    lines.push(
      `The log of a failed host has the cause. Correct it there or in the data, or run metadctl undo ${version}.`,
    );
  if (failingBefore > 0 && !flags.ignore_failing)
    lines.push(
      'A host that was failing before this version needs a repair of its own: see its log. --ignore_failing leaves it out.',
    );
  return lines;
}

/** Advises on hosts that have not yet claimed to have applied the version. */
function adviceOnClaims(rollout: GateResult, flags: GateFlags): string[] {
  const { outcome, counts, minApplied = 0 } = rollout;
  if (!flags.applied || outcome === 'failed') return [];
  const lines: string[] = [];
  if (counts.delivered > 0)
    lines.push(
      'A delivered host has not said that it has applied the version. Check its metad-agent, or add applied=VERSION to its requests.',
      'Without --applied, it passes. --active TIME leaves out hosts that have stopped asking earlier.',
    );
  if (counts.idle > 0 && (counts.applied ?? 0) < minApplied)
    lines.push(
      'An idle host has not asked for a changed value. --state idle lists them: check their metad-agent.',
    );
  if (countHosts(rollout, flags) < minApplied)
    lines.push(
      counts.failed
        ? 'Too few hosts are left without those that were failing before. They fail with this version too: see their logs.'
        : 'The version concerns too few hosts. Check the path of the write: metadctl readers PATH lists who can see it.',
    );
  return lines;
}

/** Returns the warnings about what a result does not prove. They are printed in every form of the output. */
export function warningsOn(rollout: GateResult, flags: GateFlags): string[] {
  const { outcome, version, counts, failingBefore } = rollout;
  const warnings: string[] = [];
  const exitsWithZero = outcome === 'passed' || !(flags.wait || flags.min_applied);
  if (exitsWithZero && counts.applied === 0)
    warnings.push(`no host has applied version ${version}; --min_applied 1 makes that a failure`);
  if (flags.ignore_failing && failingBefore)
    warnings.push(
      `left out ${plural(failingBefore, 'host that was', 'hosts that were')} failing before version ${version}`,
    );
  if (flags.ignore_failing && counts.failed && failingBefore === undefined)
    warnings.push("this node can't tell which hosts were failing before; upgrade it, or ask another voter");
  return warnings;
}

function adviceOnUnreachable({ node, awaySince }: SilentNode, { active }: GateFlags): string {
  const remedy = `start or repair it, or run metadctl member remove ${node} and use --active TIME`;
  if (awaySince === undefined) return `Node ${node} may have requests that count: ${remedy}.`;
  const awayMs = Math.max(1, Math.floor((Date.now() - Date.parse(awaySince)) / 1000)) * 1000;
  const shorter = active === undefined || active >= awayMs ? 'with an --active time below that' : 'again';
  return `Node ${node} has been away for ${formatMs(awayMs)}. Run this ${shorter} to leave it out, or start it.`;
}
