import { dataPathOf } from '@metad/kv-store/internal';
import type { ErasePreview } from '@metad/metad-api/client';
import { type Command, Option } from 'commander';
import { duration, formatMs } from '../../base/config/values.ts';
import { listNodes, type Member } from '../../operator/cluster-view.ts';
import { printable } from '../../operator/text.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import { confirm } from '../command/confirm.ts';
import { flagOf } from '../command/flag.ts';
import {
  type ManageSession,
  manageCommand,
  type ProgramOptions,
  withClient,
} from '../command/manage-command.ts';
import { waitUntil } from '../command/progress.ts';
import { expectLevel } from '../grants/level.ts';
import { readCluster } from './cluster-view.ts';

const WAIT_MS = { standard: 300_000, min: 1000, max: 86_400_000 };

interface EraseFlags {
  readonly host?: string;
  readonly yes?: true;
  readonly dry_run?: true;
  readonly timeout: number;
}

/** `erase`: removes old values for good, and waits until they have left the files of all nodes. */
export function eraseCommand(options: ProgramOptions): Command {
  return manageCommand(
    'erase',
    'Remove the old values of a path or a host from the history and from all disks.',
  )
    .argument('[path]', 'Erase at and below this path of the data')
    .option('--host <name>', 'Erase the old boot files and data of this host, which may be removed')
    .option('--yes', 'Erase without a question')
    .option('--dry_run', 'Show what would be erased, and change nothing')
    .addOption(
      new Option('--timeout <time>', 'How long to wait for the nodes')
        .argParser(flagOf(duration(WAIT_MS)))
        .default(WAIT_MS.standard, formatMs(WAIT_MS.standard)),
    )
    .action((given: string | undefined, flags: EraseFlags, command: Command) => {
      const path = pathOf(given, flags.host);
      return withClient(command, options, (session) => erase(path, flags, session));
    });
}

function pathOf(path: string | undefined, host: string | undefined): string {
  if (host === undefined && path?.startsWith('/')) return path;
  if (path === undefined && host !== undefined && !/^\.{0,2}$|\//.test(host)) return dataPathOf(host);
  throw new CommandError('name either a path that starts with "/", or a host with --host NAME', EXIT.usage);
}

async function erase(path: string, flags: EraseFlags, session: ManageSession): Promise<void> {
  const { client, signal, output, print, show, warn } = session;
  await expectLevel('an erase', session);
  const preview = await client.previewErase(path, { signal });
  if (preview.versions === 0) warn(`the history has no old value at ${preview.path}; check the spelling`);
  if (preview.present)
    warn(`${preview.path} has present values, which stay; delete or replace a secret first`);
  if (flags.dry_run)
    return show(preview, { table: () => describe(preview), value: () => String(preview.versions) });
  if (output === 'table') print(describe(preview));
  if (!flags.yes) await confirm(`Erase ${printable(preview.path)} for good?`, signal);
  const { version } = await client.erase(path, { signal });
  if (output === 'table') print(`Erased in version ${version}. Each node now rewrites its files.`);
  const late = await waitForNodes(version, flags.timeout, session);
  show(
    { version, unfinished: late.map(({ id }) => id) },
    {
      table: () =>
        late.length === 0
          ? DONE
          : late.map((one) => `node ${one.id}: ${obstacleOf(one, version)}`).join('\n'),
      value: () => String(version),
    },
  );
  if (late.length === 0) return;
  throw new CommandError(
    `${listNodes(late)} may still have the values. Each finishes by itself as soon as it can; watch metadctl status`,
    EXIT.unavailable,
  );
}

const DONE = 'All nodes have finished. Earlier backups still have the values.';

function describe({ path, versions }: ErasePreview): string {
  const count = versions === 1 ? '1 version has' : `${versions} versions have`;
  return `${count} old values at ${printable(path)}. After an erase, these can't be undone.`;
}

/** Returns the members that have not finished. Does not wait for those that are down. */
async function waitForNodes(
  version: number,
  timeoutMs: number,
  { client, signal }: ManageSession,
): Promise<Member[]> {
  const endsAt = performance.now() + timeoutMs;
  const readLate = async () =>
    (await readCluster(client.cluster, { signal })).members.filter(
      ({ status }) => (status?.cleared_version ?? 0) < version,
    );
  const findObstacle = (late: readonly Member[]): string | null => {
    const working = late.filter(({ isConnected, role }) => isConnected && role !== 'quarantined');
    return working.length === 0 || performance.now() > endsAt ? null : `waiting for ${listNodes(working)}`;
  };
  return await waitUntil(readLate, findObstacle, { signal });
}

function obstacleOf({ status }: Member, version: number): string {
  if (status === null) return 'does not answer';
  if ((status.erased_version ?? 0) < version) return 'has not applied the erase';
  return printable(status.rewrite ?? 'has not begun');
}
