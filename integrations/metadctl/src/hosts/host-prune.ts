import type { OrphanList } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { enrolledText } from '../../../operator-shared/src/differences.ts';
import { conditionLines } from '../../../operator-shared/src/hosts/conditions.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { targetOf } from '../../../operator-shared/src/values.ts';
import { parseNetwork } from '../framework/argument-parsers.ts';
import { conflict, rethrowConflict } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { type PlannedWrite, type WriteFlags, write, writeCommand } from '../framework/write.ts';

interface PruneFlags extends WriteFlags {
  readonly network?: string;
}

/** A batch has at most 1000 operations, and one of them removes the data. */
const MAX_PRUNED = 999;

export function pruneCommand(): Command {
  return writeCommand(
    'prune',
    'Remove automatically registered (enrolled) hosts whose VM no longer exists, and delete their data.',
  )
    .option(
      '--network <name>',
      'Remove only hosts that were automatically registered in this network',
      parseNetwork,
    )
    .sessionAction((session, flags: PruneFlags) => prune(flags, session));
}

async function prune(flags: PruneFlags, session: ManageSession): Promise<void> {
  const list = await askGateways(flags, session);
  const hosts = list.hosts.slice(0, MAX_PRUNED);
  const left = list.hosts.length - hosts.length;
  const { doubtful } = list;
  if (session.output === 'table') {
    session.print(`Enrolled hosts whose VM is gone: ${list.hosts.length} of ${list.enrolled}.`);
    const rows = hosts.map(({ name, enrolled: { network, uuid, vm } }) => [
      name,
      network,
      uuid,
      printable(vm),
    ]);
    if (rows.length > 0) session.print(`${formatTable([['NAME', 'NETWORK', 'UUID', 'VM'], ...rows])}\n`);
    if (doubtful.length > 0)
      session.print(`Hosts that are kept because their VM may still exist: ${doubtful.length}.`);
    for (const { name, condition } of doubtful) session.print(conditionLines(name, condition).join('\n'));
  }
  const warnings =
    left > 0 ? [`one write removes at most ${MAX_PRUNED} hosts; run this again for the other ${left}`] : [];
  if (session.output !== 'table')
    warnings.push(
      ...doubtful.map(
        ({ name, condition }) => `${name} is kept because its VM may still exist: ${condition.message}`,
      ),
    );
  const plan: PlannedWrite = {
    ...planPruning(hosts, list.version),
    warnings,
    ...(doubtful.length > 0 && { whenUnchanged: 'No host was removed.' }),
    consentQuestion: `Remove ${plural(hosts.length, 'host')}, with all data and files?`,
    // A VM may have been restored while the user was thinking.
    afterConsent: async () => {
      const ids = new Set((await askGateways(flags, session)).hosts.map(({ id }) => id));
      const back = hosts.find(({ id }) => !ids.has(id));
      if (back === undefined) return;
      const message = `${back.name} was removed in the meantime, or its VM has reappeared, so nothing was written; run the command again`;
      throw conflict(message);
    },
  };
  await write(plan, flags, session);
}

/** The node's preview adds the data, mappings and rules to the differences. */
function planPruning(hosts: OrphanList['hosts'], version: number): PlannedWrite {
  const names = hosts.map(({ name }) => name);
  return {
    needsConsent: true,
    differences: hosts.map(({ name, enrolled }) => ({
      kind: 'record',
      place: `host ${name}`,
      from: enrolledText(enrolled),
      to: null,
    })),
    batch: {
      if: names.map((name) => ({ tree: 'host', path: `/${name}`, version })),
      do: [
        ...names.map((name) => ({ delete: targetOf('/v1/hosts', `/${name}`) })),
        { delete: '/v1/data/nodes', subs: names },
      ],
    },
  };
}

async function askGateways({ network }: PruneFlags, { client, signal }: ManageSession) {
  process.stderr.write('Asking the gateways for their VMs. This can take 30 seconds.\n');
  return await client.hosts.orphans({ network, signal }).catch(rethrowConflict);
}
