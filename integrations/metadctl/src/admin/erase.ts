import { isAtOrBelow } from '@metad/kv-store/internal';
import { dataPathOf } from '@metad/kv-store/internal/vm';
import type { ErasePreview } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { isInvited, listNodes, type Member } from '../../../operator-shared/src/cluster-view.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { notFound, unavailable, usageError } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { timeoutOption } from '../framework/flag-parser.ts';
import { type ManageSession, manageCommand, withClient } from '../framework/manage-command.ts';
import { waitUntil } from '../framework/progress.ts';
import { readCluster } from './read-cluster.ts';

// In a node's status, `erased_version` is the last erase that the node has applied, and `cleared_version` is the last
// erase whose values have also left its files.

interface EraseFlags {
  readonly host?: string;
  readonly yes?: true;
  readonly force?: true;
  readonly dry_run?: true;
  readonly timeout: number;
}

export function eraseCommand(): Command {
  return manageCommand(
    'erase',
    'Permanently erase deleted and overwritten values, such as a leaked secret, from the history and from the disks of all nodes.',
  )
    .argument('[path]', 'Erase the old values at and below this path. Current values are kept')
    .option(
      '--host <name>',
      'Instead of a path, erase the old cloud-init files and old data of this host, even if the host has been removed',
    )
    .option('--yes', 'Do not ask for confirmation')
    .option('--force', 'Rewrite the files of all nodes even if the path has no current or old values')
    .option('--dry_run', 'Show what would be erased, and change nothing')
    .addOption(
      timeoutOption(
        'How long to wait for all nodes to erase the values from their disks, such as 90s or 10m',
        300_000,
      ),
    )
    .action((given: string | undefined, flags: EraseFlags, command: Command) => {
      const path = pathOf(given, flags.host);
      return withClient(command, (session) => erase(path, flags, session));
    });
}

function pathOf(path: string | undefined, host: string | undefined): string {
  if (host === undefined && path?.startsWith('/')) return path;
  if (path === undefined && host !== undefined && !/^\.{0,2}$|\//.test(host)) return dataPathOf(host);
  throw usageError('specify either a path that starts with "/", or a host with --host NAME');
}

async function erase(path: string, flags: EraseFlags, session: ManageSession): Promise<void> {
  const { client, signal, output, print, show, warn } = session;
  const preview = await client.previewErase(path, { signal });
  const hidden = await findHidden(preview, session);
  if (preview.versions === 0 && !preview.present && !flags.force)
    throw notFound(
      `nothing was erased, because ${printable(preview.path)} has no current value, and no old value in the history; check the spelling. A value that has left the history may still be in the nodes' files; to erase it there, add --force`,
    );
  if (preview.present)
    warn(
      `${preview.path} has current values, which are not erased; to erase a secret, delete or replace it first`,
    );
  const text = describe(preview, hidden);
  if (flags.dry_run) return show(preview, { table: () => text, value: () => String(preview.versions) });
  if (output === 'table') print(text);
  if (!flags.yes) await confirm(`Erase ${printable(preview.path)} permanently?`, signal);
  const { version } = await client.erase(path, { signal });
  if (output === 'table')
    print(
      `Erased in version ${version}. Each node now rewrites its files to remove the values from its disk.`,
    );
  const unfinishedMembers = await waitForNodes(version, flags.timeout, session);
  show(
    {
      version,
      unfinished: unfinishedMembers.map(({ id }) => id),
    },
    {
      table: () => (unfinishedMembers.length === 0 ? DONE : describeUnfinished(unfinishedMembers, version)),
      value: () => String(version),
    },
  );
  if (unfinishedMembers.length === 0) return;
  const advice = unfinishedMembers.some(hasOldData)
    ? 'Delete the folders with earlier data, which metadctl status also lists. Each node completes the rest of the erase'
    : 'Each node completes the erase';
  throw unavailable(
    `${listNodes(unfinishedMembers)} may still have the values. ${advice} automatically as soon as it can; watch metadctl status. Nodes that were removed from the cluster keep their copies`,
  );
}

function hasOldData({ status }: Member): boolean {
  return status?.old_data !== undefined;
}

const DONE = 'All nodes have finished. Earlier backups and removed nodes still have the values.';

const MAX_NAMED = 10;

function describe({ path, versions }: ErasePreview, hidden: readonly string[]): string {
  const count = versions === 1 ? '1 version has' : `${versions} versions have`;
  const old = `${count} old values at ${printable(path)}. After an erase, those changes can no longer be undone.`;
  return hidden.length === 0 ? old : `${old}\nThe erase also removes ${listOf(hidden)}.`;
}

function listOf(hidden: readonly string[]): string {
  const names = [...hidden.slice(0, MAX_NAMED).map(printable), ...(hidden.length > MAX_NAMED ? ['…'] : [])];
  return `${hidden.length} hidden ${hidden.length === 1 ? 'value' : 'values'}: ${names.join(', ')}`;
}

async function findHidden(
  { path, present }: ErasePreview,
  { client, signal }: ManageSession,
): Promise<string[]> {
  if (!present) return [];
  const hidden = await client.data.hidden(path, { signal });
  return [...(hidden?.keys() ?? [])].filter((one) => isAtOrBelow(one, path));
}

/**
 * Waits until each member reports that its files no longer hold the erased values. The nodes rewrite their files by
 * themselves; this only watches. Returns the members that have not finished, or that keep earlier data in a folder.
 * Does not wait for those that are down.
 */
async function waitForNodes(
  version: number,
  timeoutMs: number,
  { client, signal }: ManageSession,
): Promise<Member[]> {
  const endsAt = performance.now() + timeoutMs;
  const isRewriting = ({ status }: Member) => (status?.cleared_version ?? 0) < version;
  const readUnfinished = async () => {
    const { members, invited } = await readCluster(client.cluster, { signal });
    return [...members, ...invited].filter((one) => isRewriting(one) || hasOldData(one));
  };
  const findObstacle = (unfinishedMembers: readonly Member[]): string | null => {
    const working = unfinishedMembers.filter((one) => isRewriting(one) && mayFinish(one));
    return working.length === 0 || performance.now() > endsAt ? null : `waiting for ${listNodes(working)}`;
  };
  return await waitUntil(readUnfinished, findObstacle, { signal });
}

/** Whether waiting can show that the member has finished. */
function mayFinish(member: Member): boolean {
  const { isConnected, role, noAnswer } = member;
  if (isInvited(member) && noAnswer !== null && noAnswer.cause !== 'timeout') return false;
  return isConnected && role !== 'quarantined';
}

function describeUnfinished(unfinishedMembers: readonly Member[], version: number): string {
  const lines = unfinishedMembers
    .slice(0, MAX_NAMED)
    .map((one) => `node ${one.id}: ${obstacleOf(one, version)}`);
  const more = unfinishedMembers.length - lines.length;
  return [...lines, ...(more > 0 ? [`and ${more} more; see metadctl status --all`] : [])].join('\n');
}

function obstacleOf(member: Member, version: number): string {
  const { status, noAnswer, address } = member;
  if (isInvited(member) && member.isAbsent) return `is an absent invited learner (${printable(address)})`;
  if (noAnswer?.cause === 'noLink')
    return 'is an invited learner; to see its status, specify the leader in --endpoints';
  if (status === null) return 'does not respond';
  if (status.old_data !== undefined)
    return `has earlier data in its data directory, in ${printable(status.old_data.join(', '))}`;
  if (status.erased_version < version) return 'has not applied the erase';
  return printable(status.rewrite ?? 'has not begun to rewrite its files');
}
