import { members, reasonOf } from '@metad/cluster-api/internal';
import type { ClusterStatus } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { statusOf, unavailable } from '../framework/command-error.ts';
import { type ManageSession, manageCommand, withClient } from '../framework/manage-command.ts';
import { waitUntil } from '../framework/progress.ts';
import { refuseInvited } from './invitations.ts';
import { retryOutdated } from './retry-outdated.ts';

const ANSWER_TIMEOUT_MS = 5_000;
/** How long the nodes may take to find each other, and the leader to record the addresses. */
const PATIENCE_MS = 30_000;

type Addresses = ReadonlyMap<number, string>;

export function moveCommand(): Command {
  return manageCommand('move', 'Update the cluster membership after the addresses of nodes have changed.')
    .argument(
      '<ID=HOST:PORT...>',
      'Node ID and new cluster (Raft) address of every node whose address has changed, such as 2=10.0.0.7:21001',
    )
    .addHelpText('after', NOTES)
    .action((words: readonly string[], _: unknown, command: Command) => {
      const addresses = newAddresses(words, command);
      return withClient(command, async (session) => {
        await moveMembers(addresses, session);
        session.print('the cluster has recorded the new addresses');
      });
    });
}

export async function moveMembers(addresses: Addresses, session: ManageSession): Promise<void> {
  await tellEachNode(addresses, session);
  await waitUntilRecorded(addresses, session);
}

const NOTES = `
This works without a leader. If all nodes have moved, list the manage ports of all
of them in --endpoints: each node receives the new addresses, and the next leader records them.

Use this after you have changed the nodes' settings yourself. If metadctl init created the cluster,
use metadctl cluster move, which also changes the machines over SSH.`;

/** Tells every node in `--endpoints`. Each remembers the addresses until they are recorded, so the others may be enough if one fails. */
async function tellEachNode(
  addresses: Addresses,
  { eachNode, signal, print, warn }: ManageSession,
): Promise<void> {
  const nodes = eachNode();
  const outcomes = await Promise.allSettled(
    nodes.map(({ client }) =>
      retryOutdated(async () => {
        const options = { signal, timeoutMs: ANSWER_TIMEOUT_MS };
        const status = await client.cluster.status(options);
        for (const id of addresses.keys())
          refuseInvited(
            status,
            id,
            `node ${id} is an invited learner (a read-only node that has joined with an invitation), which has no address to record: it connects to the voters from wherever it runs`,
          );
        await client.cluster.moveMembers(addresses, { ...options, basedOn: status });
      }),
    ),
  );
  signal.throwIfAborted();
  const told = nodes.filter((_, at) => outcomes[at]?.status === 'fulfilled');
  for (const { endpoint } of told) print(`sent the new addresses to ${new URL(endpoint).host}`);
  const failures = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
  if (failures.length === nodes.length)
    throw failures.find((failure) => statusOf(failure) === 409) ?? failures[0];
  for (const failure of failures) warn(`could not send the new addresses to a node: ${reasonOf(failure)}`);
}

async function waitUntilRecorded(addresses: Addresses, { client, signal }: ManageSession): Promise<void> {
  let status: ClusterStatus | undefined;
  const advice = () =>
    status?.current_leader
      ? `Check that each moved node runs at its new address. The log of node ${status.id} has the leader's reason`
      : 'If more nodes have moved, specify all new addresses, and list each node in --endpoints';
  await waitUntil(
    async () => (status = await client.cluster.status({ signal })),
    ({ membership_config: { membership } }) =>
      [...addresses].every(([id, address]) => membership.nodes[id]?.addr === address)
        ? null
        : 'waiting until a leader records the addresses',
    {
      signal,
      patienceMs: PATIENCE_MS,
      giveUp: () =>
        unavailable(`no leader has recorded the addresses yet. The nodes continue to try. ${advice()}`),
    },
  );
}

function newAddresses(words: readonly string[], command: Command): Addresses {
  const parsed = members().safeParse(words.join(','));
  if (parsed.success) return parsed.data;
  const expected = parsed.error.issues.map(({ message }) => message).join('; ');
  return command.error(`error: ${expected}, not "${words.join(',')}"`);
}
