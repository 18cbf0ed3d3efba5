import { dirname } from 'node:path';
import { reasonOf } from '@metad/cluster-api/internal';
import type { ClusterStatus } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { readRecord, writeRecord } from '../access/cluster-record.ts';
import { CommandError } from '../framework/command-error.ts';
import { connectionFlagsOf, manageCommand } from '../framework/manage-command.ts';
import { waitUntil } from '../framework/progress.ts';

/** How long the members may take to agree on the new cluster. */
const FOUNDING_PATIENCE_MS = 10_000;

export function bootstrapCommand(): Command {
  return manageCommand('bootstrap', 'Bootstrap a new cluster from nodes with empty data directories.')
    .option(
      '--without <ids>',
      'IDs of nodes in the initial_cluster setting to leave out of the new cluster, such as 3,4. You can add these nodes later',
    )
    .sessionAction(
      async ({ client, signal, print, warn }, { without }: { without?: string }, command: Command) => {
        await client.cluster.found({ without, signal });
        tellInit(connectionFlagsOf(command).token_file, warn);
        const { cluster, membership_config } = await waitUntil(
          () => client.cluster.status({ signal }),
          (status) =>
            status.cluster === null || membersOf(status).length === 0
              ? (status.waits_for ?? 'they have not agreed yet')
              : null,
          {
            signal,
            patienceMs: FOUNDING_PATIENCE_MS,
            giveUp: (reason) =>
              new CommandError(`the nodes have not created the cluster yet, but continue to try: ${reason}`),
          },
        );
        const members = membersOf({ membership_config });
        const nodes = members.length === 1 ? 'node' : 'nodes';
        print(`created the cluster ${cluster} with ${nodes} ${members.join(', ')}`);
      },
    );
}

/**
 * If `metadctl init` has generated the token, records the bootstrap beside it. Otherwise `init` could bootstrap the
 * cluster again.
 */
function tellInit(tokenFile: string | undefined, warn: (text: string) => void): void {
  if (tokenFile === undefined) return;
  try {
    const record = readRecord(dirname(tokenFile));
    if (record !== null) writeRecord(dirname(tokenFile), { ...record, founded_on: record.founded_on ?? [] });
  } catch (error) {
    warn(reasonOf(error));
  }
}

function membersOf({ membership_config }: Pick<ClusterStatus, 'membership_config'>): string[] {
  return Object.keys(membership_config.membership.nodes);
}
