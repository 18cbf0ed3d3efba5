import type { AssignmentChange, AssignmentResult } from '@metad/metad-api/client';
import { listNames } from '../../../operator-shared/src/gateway-checks.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { CommandError, conflict } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { createNetworks, describeCreated } from './add-gateway.ts';

/** `gateway assign`. It fails if it skips a gateway that was named, or all of them. */
export async function assignGateways(
  change: AssignmentChange,
  { waitMs, yes }: { readonly waitMs: number | null; readonly yes: boolean },
  session: ManageSession,
): Promise<void> {
  const shown = !yes && !change.dryRun ? await confirmDisruption(change, session) : [];
  const result = await session.client.gateways.assign(change, { signal: session.signal });
  const { gateways, skipped, revision, warnings = [] } = result;
  for (const warning of warnings) if (!shown.includes(warning)) session.warn(printable(warning));
  for (const [reason, group] of Map.groupBy(skipped, (one) => one.reason))
    session.warn(`skipped ${listNames(group)}: ${printable(reason)}`);
  if (gateways.length === 0 && skipped.length === 0)
    throw conflict(
      'nothing was changed, because the cluster has no gateways; create one with metadctl gateway add',
    );
  if (change.dryRun)
    return session.show(result, {
      table: () => 'this was a dry run; nothing was changed',
      value: () => String(revision),
    });
  const networks = new Set(change.add?.map(({ network }) => network));
  const createdNetworks = await createNetworks(networks, 'the assignment is stored', session);
  const lines = [
    `assignment revision ${revision} is stored for ${listNames(gateways.map((name) => ({ name })))}`,
    ...createdNetworks.map(describeCreated),
  ];
  if (waitMs !== null) lines.push(await waitForGateways(result, waitMs, session));
  session.show(
    { ...result, createdNetworks },
    { table: () => lines.join('\n'), value: () => String(revision) },
  );
  if (change.gateways !== 'all' && skipped.length > 0)
    throw conflict(`${listNames(skipped)} did not get the change`);
}

/**
 * Asks for confirmation before a change that moves a VLAN to another tenant, or leaves VMs unserved. Returns the
 * warnings that it has shown.
 */
async function confirmDisruption(
  change: AssignmentChange,
  { client, signal, warn }: ManageSession,
): Promise<readonly string[]> {
  const { disruptive, warnings = [] } = await client.gateways.assign({ ...change, dryRun: true }, { signal });
  if (!disruptive) return [];
  for (const warning of warnings) warn(printable(warning));
  await confirm('Change the assignment?', signal);
  return warnings;
}

async function waitForGateways(
  result: AssignmentResult,
  timeoutMs: number,
  { client, signal, warn }: ManageSession,
): Promise<string> {
  const { off, refused } = await client.gateways.waitUntilApplied(result, { signal, timeoutMs });
  if (off.length > 0)
    warn(`not waiting for gateways that are marked as off: ${listNames(off.map((name) => ({ name })))}`);
  for (const [reason, group] of Map.groupBy(refused, (one) => one.reason))
    warn(`${listNames(group)} ${printable(reason)}`);
  if (refused.length > 0)
    throw new CommandError(`the assignment is stored, but only partly applied by ${listNames(refused)}`);
  return `applied by ${plural(result.gateways.length - off.length, 'gateway')}`;
}
