import { withoutSecrets } from '@metad/cluster-api/internal';
import { isPlaceName, MAX_PLACE_NAME_LENGTH } from '@metad/metad-api/internal';
import { Command, InvalidArgumentError } from 'commander';
import { describePlace } from '../../../operator-shared/src/last-backup.ts';
import { formatSpan, printable } from '../../../operator-shared/src/text.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';

export function backupPlaceCommand(): Command {
  return new Command('backup-place')
    .description(
      'List or retire backup places: the folders and buckets that hold the backups of the cluster.',
    )
    .addHelpText(
      'after',
      '\nTo list the backups in one of these folders or buckets, run metadctl backups PLACE.',
    )
    .addCommand(
      manageCommand(
        'list',
        'List the folders and buckets that receive backups, each with its last backup.',
      ).sessionAction(list),
    )
    .addCommand(
      manageCommand(
        'retire',
        'Stop monitoring a folder or bucket for new backups. Existing backups are kept.',
      )
        .argument(
          '<name>',
          'Name of the backup folder or bucket, as shown by metadctl backup-place list',
          parsePlaceName,
        )
        .sessionAction((session, name: string) => retire(name, session))
        .addHelpText(
          'after',
          '\nStop the backup job first. Otherwise its next backup registers the folder or bucket again.',
        ),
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
  const { backup_places: places } = await session.client.cluster.lastBackup({ signal: session.signal });
  const rows = places.map((place) => [
    printable(place.name),
    place.watched ? formatSpan(place.every_seconds * 1000) : '-',
    describePlace(place),
  ]);
  session.show(places, {
    table: () =>
      rows.length === 0
        ? 'The cluster has no record of any backup location. Back up to a folder or a bucket with metadctl backup.'
        : formatTable([['PLACE', 'EVERY', 'LAST BACKUP'], ...rows]),
    value: () => places.map(({ name }) => name).join('\n'),
  });
}

async function retire(name: string, session: ManageSession): Promise<void> {
  const { client, signal, show } = session;
  await client.cluster.retireBackupPlace(name, { signal });
  show(
    { name, retired: true },
    {
      table: () =>
        `retired the backup place ${name}; the cluster no longer expects backups there, and existing backups are kept`,
      value: () => name,
    },
  );
}
