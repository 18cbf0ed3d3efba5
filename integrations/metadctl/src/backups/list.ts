import { formatBytes, shortTime } from '../../../operator-shared/src/text.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import { formatDocument, formatTable, type OutputForm } from '../framework/output.ts';
import { isFuture, listBackups, newestOf } from './catalogue.ts';
import { type BackupSourceFlags, ofCluster, targetAt } from './find-backup.ts';

export interface ListFlags extends Pick<BackupSourceFlags, 'cluster'> {
  readonly output: OutputForm;
}

/** Prints the backups of a folder or a prefix, the oldest first. It reads only their names. */
export async function list(
  text: string,
  { cluster, output }: ListFlags,
  options: ProgramOptions,
): Promise<void> {
  const target = targetAt(text, options);
  const backups = ofCluster(await listBackups(target), cluster);
  const now = Date.now();
  const newest = new Set(
    [...Map.groupBy(backups, (one) => one.cluster).values()].map((backupsOfCluster) =>
      newestOf(backupsOfCluster, now),
    ),
  );
  const items = backups.map((backup) => ({
    name: backup.name,
    location: target.location + backup.name,
    cluster: backup.cluster,
    time: new Date(backup.time).toISOString(),
    version: backup.version,
    bytes: backup.bytes,
    encrypted: backup.isEncrypted,
    local: backup.isLocal,
    ...(backup.isUnconfirmed && { unconfirmed: true }),
    future: isFuture(backup, now),
    newest: newest.has(backup),
  }));
  const rows = items.map((item) => [
    shortTime(item.time),
    String(item.version),
    formatBytes(item.bytes),
    item.name,
    [item.future ? 'dated in the future' : item.newest && 'newest', item.unconfirmed && 'unconfirmed']
      .filter(Boolean)
      .join(', '),
  ]);
  const formatted = formatDocument(items, output, {
    table: () =>
      rows.length === 0
        ? `${target.location} has no backups${cluster === undefined ? ' with the names that metadctl gives them; to check another file, run metadctl verify FILE' : ' of this cluster'}`
        : formatTable([['TIME', 'VERSION', 'SIZE', 'NAME', ''], ...rows]).replace(/ +$/gm, ''),
    value: () => items.map(({ location }) => location).join('\n'),
  });
  if (formatted !== '') options.print(formatted);
}
