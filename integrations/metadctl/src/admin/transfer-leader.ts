import { reasonOf, SETTINGS } from '@metad/cluster-api/internal';
import type { Command } from 'commander';
import { findPreferredVoter, listNodes } from '../../../operator-shared/src/cluster-view.ts';
import { slowNoteOf } from '../../../operator-shared/src/slow-nodes.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError, unavailable } from '../framework/command-error.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { manageCommand } from '../framework/manage-command.ts';
import { waitUntil } from '../framework/progress.ts';
import { readCluster } from './read-cluster.ts';
import { retryOutdated } from './retry-outdated.ts';

/** Longer than an election. */
const PATIENCE_MS = 30_000;

export function transferLeaderCommand(): Command {
  return manageCommand('transfer-leader', 'Transfer the Raft leadership to another voting node.')
    .argument(
      '[id]',
      'ID of the node that should become the leader. ' +
        'Default: the best voter that is up to date and reaches all members',
      flagParser(SETTINGS.shape.id),
    )
    .sessionAction(async ({ client, signal, print, warn }, id: number | undefined) => {
      let last: number | null = null;
      await retryOutdated(async () => {
        const basedOn = await client.cluster.status({ signal });
        const { current_leader: leader } = basedOn;
        if (last !== null && leader !== null && leader !== last) {
          if (leader === (id ?? leader)) return;
          throw new CommandError(
            `node ${leader} became the leader while this command was running; run the command again if node ${id} should still lead`,
          );
        }
        last = leader ?? last;
        await client.cluster.transferLeader(id ?? null, { signal, basedOn });
      }).catch((error: unknown) => {
        if (Object(error).kind !== 'unknownOutcome') throw error;
        // The wait below shows whether another node has become the leader.
        if (id === undefined) return;
        const reason = printable(reasonOf(error)).replace('the write may', 'the transfer may');
        throw unavailable(
          `could not confirm that node ${id} became the leader: ${reason}. Run metadctl status to see which node leads, and whether node ${id} responds`,
        );
      });
      const { current_leader: next } = await waitUntil(
        () => client.cluster.status({ signal }),
        ({ current_leader: leader }) =>
          leader !== null && (leader !== last || leader === id) ? null : 'waiting for the new leader',
        {
          signal,
          patienceMs: PATIENCE_MS,
          giveUp: () =>
            new CommandError('no other node has become the leader yet; run metadctl check health'),
        },
      );
      print(`node ${next} leads`);
      // The transfer has succeeded, so a failure to read the members must not fail the command.
      const view = await readCluster(client.cluster, { signal }).catch((error: unknown) => {
        warn(
          `the transfer succeeded, but metadctl could not check whether node ${next} is slow: ${reasonOf(error)}`,
        );
        return null;
      });
      const leader = view?.members.find((member) => member.id === next);
      const slowNote = leader?.status?.slow && slowNoteOf(leader);
      if (slowNote)
        warn(
          `node ${next} has a ${slowNote}, so it will transfer the leadership to a faster voter, unless avoid_slow_leader is false. After a recent automatic transfer, that can take up to 8 minutes`,
        );
      const former = view?.members.find((member) => member.id === last)?.status;
      const cutOff = [...(view?.members ?? []), ...(view?.invited ?? [])].filter(
        (member) => former?.links[member.id] === true && leader?.status?.links[member.id] === false,
      );
      if (cutOff.length > 0)
        warn(
          `node ${next} has no contact with ${listNodes(cutOff)}, which will get no more writes. Fix the network, or run metadctl transfer-leader ${last}`,
        );
      const preferred = view && findPreferredVoter(view.members, leader?.status ?? null);
      if (preferred)
        warn(
          `node ${preferred.id} has a higher leader_priority than node ${next}, so the leadership will soon move again if node ${preferred.id} is healthy. To keep node ${next} as the leader, give it the highest leader_priority`,
        );
    });
}
