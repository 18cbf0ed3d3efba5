import { plural } from '../../../operator-shared/src/text.ts';
import { countHosts, type GateFlags, type GateResult } from './rollout-gate.ts';

/** Returns the lines of advice for `metadctl rollout`: what the counts don't show, and what the operator can do next. */
export function adviceOn(rollout: GateResult, flags: GateFlags): string[] {
  // `exact` is false if the cluster no longer knows the changes of the version `unkept`: this version or a later one.
  const { version, counts, hosts, silent: unreachable, exact, unkept = version } = rollout;
  const supersedingVersion = [rollout, ...hosts].find(({ supersededBy }) => supersededBy)?.supersededBy;
  const lines = [...adviceOnFailures(rollout, flags), ...adviceOnClaims(rollout, flags)];
  if (supersedingVersion)
    lines.push(
      `Version ${supersedingVersion} has overwritten changes of this version. Track the newer version with metadctl rollout ${supersedingVersion}${flags.applied ? ' --applied' : ''}, or make the change again.`,
    );
  else if (counts.behind > 0 && flags.wait)
    lines.push(
      'To see the requests of a host that is behind, run metadctl requests HOST. To ignore hosts without recent requests, add --active TIME.',
    );
  for (const { node } of counts.unknown > 0 ? unreachable : [])
    lines.push(
      `Node ${node} did not respond, and may have served some of the hosts in the state unknown; start or repair the node, or run metadctl member remove ${node} and use --active TIME to consider only recent requests.`,
    );
  if (counts.unknown > 0 && unreachable.length === 0 && !supersedingVersion)
    lines.push(
      flags.active
        ? 'If a gateway is the cause, see metadctl gateway list. If its hypervisor is switched off, run metadctl gateway mute NAME.'
        : 'A host that sends no requests stays in the state unknown. To ignore older requests and node restarts, add --active TIME; however, a stuck host is then reported as idle and does not fail the rollout.',
    );
  if (exact) return lines;
  return [
    ...lines,
    unkept === version
      ? 'The history does not record what this version changed, so this report assumes that it affects every host.'
      : `The history does not record what the later version ${unkept} changed, so it may have overwritten these changes. Also run metadctl rollout ${unkept}.`,
  ];
}

/** Advises on failed hosts. An undo is advised only if the version is to blame for some. */
function adviceOnFailures(rollout: GateResult, flags: GateFlags): string[] {
  const { version, counts, failingBefore = 0, hosts } = rollout;
  const blamed = hosts.filter(({ state, failingSince }) => state === 'failed' && !failingSince);
  const lines: string[] = [];
  if (blamed.length > 0 && blamed.every(({ lockedOut }) => lockedOut))
    lines.push(
      `The failed hosts are locked out of their metadata. Restore their access, or run metadctl undo ${version}.`,
    );
  else if ((counts.failed ?? 0) > failingBefore)
    lines.push(
      `Check the log on each failed host for the cause. Fix it on the host or in the data, or run metadctl undo ${version}.`,
    );
  if (failingBefore > 0 && !flags.ignore_failing)
    lines.push(
      'A host that was failing before this version must be fixed separately: check its log. To ignore such hosts, add --ignore-failing.',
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
      'A host in the state delivered was sent the version, but has not confirmed applying it. Check its metad-agent, or add applied=VERSION to its requests.',
      'If you only need the version to be sent to the hosts, run this command without --applied. To ignore hosts without recent requests, add --active TIME.',
    );
  if (counts.idle > 0 && (counts.applied ?? 0) < minApplied)
    lines.push(
      'An idle host has not requested any of the changed values. List such hosts with --state idle, and check their metad-agent.',
    );
  if (countHosts(rollout, flags) < minApplied)
    lines.push(
      counts.failed
        ? 'Too few hosts remain for --min-applied after ignoring those that were already failing. The ignored hosts fail with this version too: see their logs.'
        : 'The version affects fewer hosts than --min-applied requires. Check the path of the write: metadctl readers PATH lists who can see it.',
    );
  return lines;
}

/** Returns the warnings about what a result does not prove. They are printed in every form of the output. */
export function warningsOn(rollout: GateResult, flags: GateFlags): string[] {
  const { outcome, version, counts, failingBefore } = rollout;
  const warnings: string[] = [];
  const exitsWithZero = outcome === 'passed' || !(flags.wait || flags.min_applied);
  if (exitsWithZero && counts.applied === 0)
    warnings.push(
      `no host has applied version ${version}; to make the command fail in this case, add --min-applied 1`,
    );
  if (flags.ignore_failing && failingBefore)
    warnings.push(
      `ignored ${plural(failingBefore, 'host that was', 'hosts that were')} failing before version ${version}`,
    );
  return warnings;
}
