import { isPlaceName, MAX_PLACE_NAME_LENGTH } from '@metad/metad-api/internal';
import { Command, InvalidArgumentError } from 'commander';
import { withoutSecrets } from '../../../common/process/hidden-secrets.ts';
import { describePlace } from '../../shared/last-backup.ts';
import { formatSpan, printable } from '../../shared/text.ts';
import { CommandError, statusOf } from '../framework/command-error.ts';
import {
  type ManageSession,
  manageCommand,
  type ProgramOptions,
  withClient,
} from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';

/** The commands on the cluster's records of the folders and buckets that get its backups. */
export function backupPlaceCommand(options: ProgramOptions): Command {
  return new Command('backup-place')
    .description('List or retire the folders and buckets in which backups are recorded.')
    .addHelpText('after', '\nTo list all backups in one place, run metadctl backups PLACE.')
    .addCommand(
      manageCommand('list', 'List the places, each with its last backup.').action((_, command: Command) =>
        withClient(command, options, list),
      ),
    )
    .addCommand(
      manageCommand('retire', 'Stop expecting backups in a place. Its backups stay.')
        .argument('<name>', 'The name of the place, as list shows it', parsePlaceName)
        .action((name: string, _, command: Command) =>
          withClient(command, options, (session) => retire(name, session)),
        )
        .addHelpText('after', '\nStop the job first: its next backup records the place again.'),
    );
}

export function parsePlaceName(text: string): string {
  if (withoutSecrets(text) !== text) throw new InvalidArgumentError('expected a name, not a secret');
  if (isPlaceName(text)) return text;
  throw new InvalidArgumentError(
    `expected 1 to ${MAX_PLACE_NAME_LENGTH} printable characters, with no blank at either end`,
  );
}

async function list(session: ManageSession): Promise<void> {
  const places = await readPlaces(session);
  const rows = places.map((place) => [
    printable(place.name),
    place.watched ? formatSpan(place.every_seconds * 1000) : '-',
    describePlace(place),
  ]);
  session.show(places, {
    table: () =>
      rows.length === 0
        ? 'No place is recorded. Back up to a folder or a bucket with metadctl backup.'
        : formatTable([['PLACE', 'EVERY', 'LAST BACKUP'], ...rows]),
    value: () => places.map(({ name }) => name).join('\n'),
  });
}

async function retire(name: string, session: ManageSession): Promise<void> {
  const { client, signal, show } = session;
  // A node of an earlier release would answer 404, as for an unknown name.
  await readPlaces(session);
  await client.cluster.retireBackupPlace(name, { signal });
  show(
    { name, retired: true },
    { table: () => `retired the place ${name}; its backups stay`, value: () => name },
  );
}

async function readPlaces({ client, signal }: ManageSession) {
  try {
    const { backup_places: places } = await client.cluster.lastBackup({ signal });
    if (places) return places;
  } catch (error) {
    if (statusOf(error) !== 404) throw error;
  }
  throw new CommandError(
    'places of backups need feature level 6; upgrade all nodes, and check the level with metadctl status',
  );
}
