import { reasonOf, SETTINGS } from '@metad/cluster-api/internal';
import { Command } from 'commander';
import { formatBytes } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { type ManageSession, manageCommand, withClient } from '../framework/manage-command.ts';
import { hideProgress } from '../framework/progress.ts';
import { bootstrapCommand } from './bootstrap.ts';
import { inviteCommand } from './invitations.ts';
import { MemberChanges } from './member-changes.ts';
import { moveCommand } from './member-move.ts';

interface NewMemberFlags {
  readonly learner?: boolean;
}

export function memberCommand(): Command {
  const run = async (command: Command, act: (changes: MemberChanges) => Promise<void>): Promise<void> => {
    try {
      await withClient(command, (session) => act(new MemberChanges(session)));
    } finally {
      hideProgress();
    }
  };

  const add = manageCommand(
    'add',
    'Add a running node to the cluster, and promote it to a voter once it has caught up.',
  )
    .argument('<id>', 'ID of the new node, as set with metad --id', parseId)
    .argument('<address>', "Address of the new node's cluster (Raft) port, as HOST:PORT")
    .option('--learner', 'Keep the new node as a learner, which replicates all data but does not vote')
    .addHelpText('after', ADD_NOTES)
    .action((id: number, address: string, { learner }: NewMemberFlags, command: Command) =>
      run(command, (changes) => changes.add({ id, address, votes: !learner })),
    );

  const promote = manageCommand('promote', 'Promote a learner (a non-voting node) to a voter.')
    .argument('<id>', 'Node ID of the learner to promote', parseId)
    .action((id: number, _: unknown, command: Command) => run(command, (changes) => changes.promote(id)));

  const demote = manageCommand(
    'demote',
    'Demote a voter to a learner, which receives the data but does not vote.',
  )
    .argument('<id>', 'Node ID of the voter to demote', parseId)
    .action((id: number, _: unknown, command: Command) => run(command, (changes) => changes.demote(id)));

  const remove = manageCommand('remove', 'Remove a node from the cluster.')
    .argument('<id>', 'ID of the node to remove', parseId)
    .action((id: number, _: unknown, command: Command) => run(command, (changes) => changes.remove(id)));

  const replace = manageCommand('replace', 'Replace a member of the cluster with a new node.')
    .argument('<old>', 'ID of the node to remove', parseId)
    .argument(
      '<new>',
      "ID of the new node, as set with metad --id. If the old node has lost its data, you can reuse the old node's ID",
      parseId,
    )
    .argument('<address>', "Address of the new node's cluster (Raft) port, as HOST:PORT")
    .option('--learner', 'Keep the new node as a learner, which replicates all data but does not vote')
    .addHelpText('after', REPLACE_NOTES)
    .action((old: number, id: number, address: string, { learner }: NewMemberFlags, command: Command) =>
      run(command, (changes) => changes.replace(old, { id, address, votes: !learner })),
    );

  const snapshot = manageCommand(
    'snapshot',
    'Take a snapshot on the node that handles the request, to compact its Raft log.',
  ).sessionAction(async ({ client, signal, print }) => {
    const { log_id, version, bytes } = await client.cluster.takeSnapshot({ signal });
    print(`took a snapshot at log index ${log_id.index}: version ${version}, ${formatBytes(bytes)}`);
  });

  const shrink = manageCommand(
    'shrink',
    'Return unused space in the database files to the file system, on each node in --endpoints in turn.',
  ).sessionAction(shrinkEach);

  const member = new Command('member').description('Add, remove and replace nodes.');
  const changes = [add, promote, demote, remove, replace, moveCommand()];
  for (const command of [...changes, inviteCommand(), bootstrapCommand(), snapshot, shrink])
    member.addCommand(command);
  return member.addHelpText('after', NOTES);
}

/** A node that fails does not keep the others from shrinking. The command fails in the end. */
async function shrinkEach({ eachNode, signal, print, warn }: ManageSession): Promise<void> {
  const failures: unknown[] = [];
  for (const { client } of eachNode()) {
    try {
      const { id } = await client.cluster.status({ signal });
      const { bytes_before, bytes } = await client.cluster.shrink({ signal });
      print(`node ${id}: from ${formatBytes(bytes_before)} to ${formatBytes(bytes)}`);
    } catch (error) {
      if (signal.aborted || error instanceof CommandError) throw error;
      failures.push(error);
    }
  }
  for (const failure of failures.slice(1)) warn(reasonOf(failure));
  if (failures.length > 0) throw failures[0];
}

const parseId = flagParser(SETTINGS.shape.id);

const START_IT_FIRST = `
Start the new node first, with an empty data directory and --standby.`;

const ADD_NOTES = `${START_IT_FIRST}

Use this for a node that you start yourself. To set up its machine over SSH too,
use metadctl init --add for a voter, or metadctl cluster add-learner. For
learners that join by themselves, use metadctl member invite.`;

const REPLACE_NOTES = `${START_IT_FIRST}

Use this for a node that you start yourself. If metadctl init created the cluster,
use metadctl cluster replace, which also sets up the machine over SSH.`;

const NOTES = `
These commands use only the API, and leave starting and stopping nodes to you.
The metadctl cluster commands also change the machines, over SSH.

Each command waits until it is done, and refuses a change that would stop the
cluster. After an interruption, run it again.`;
