import type { HistoryEntry, HistoryOptions, HistoryPage, MetadManageClient } from '@metad/metad-api/client';
import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  describeChangedBranches,
  describeUnlisted,
  differencesIn,
} from '../../../operator-shared/src/differences.ts';
import { mayHaveApplied, type RemedyTexts, refusalText } from '../../../operator-shared/src/error-texts.ts';
import { hasInheritedTime } from '../../../operator-shared/src/history-time.ts';
import { undoAsShown, undoDifferences, unrestoredWarnings } from '../../../operator-shared/src/previews.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { conflict, notFound, onStatus, statusOf } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { formatDifferences, printedChanges } from '../framework/format-differences.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { awaitPreview } from '../framework/preview.ts';
import { formatReachReport, reachReportOf } from '../framework/reach.ts';
import { CHANGED_MEANWHILE, joinWarnings, undoAdvice } from '../framework/write.ts';

/** How many changes `history` shows for one version. `diff` shows more. */
const MAX_SHOWN = 6;
const MAX_SHOWN_IN_DRY_RUN = 10_000;

export function historyCommand(): Command {
  return manageCommand('history', 'Show who changed what and when, newest first.')
    .argument('[path]', 'Show only changes at and below this path', '/')
    .addOption(treeOption())
    .option('--before <version>', 'Show only changes older than this version number', parseVersion)
    .option('--limit <number>', 'Maximum number of versions (writes) to show', parseVersion, 20)
    .sessionAction(
      async (
        { client, signal, show },
        path: string,
        flags: Pick<HistoryOptions, 'tree' | 'before' | 'limit'>,
      ) => {
        const { tree, before, limit } = flags;
        // Without a path, a credential that may read only a part of the data gets that part of the history, and no 403.
        const partial = path === '/' && tree === undefined;
        const query = { tree, limit, partial, signal };
        let page = await client.history(path, { ...query, before });
        // A node leaves out versions that turn out to show nothing, so an empty page need not be the last.
        while (page.changes.length === 0 && page.next !== null)
          page = await client.history(path, { ...query, before: page.next });
        show(page, {
          table: () => formatPage(page, path),
          value: () => page.changes.map(({ version }) => version).join('\n'),
        });
      },
    );
}

function formatPage({ changes, next }: HistoryPage, path: string): string {
  if (changes.length === 0) return `The history has no change at ${path}.`;
  const more = next === null ? [] : [`For older changes, add --before ${next}.`];
  return [...changes.map((entry) => `${headOf(entry)}\n${bodyOf(entry)}\n`), ...more].join('\n').trimEnd();
}

function headOf(entry: HistoryEntry): string {
  const { version, time, author, undo, undid } = entry;
  const undoNote = undid === undefined ? '' : `  (undid version ${undid})`;
  const timeNote = hasInheritedTime(entry) ? '  (the time shown is that of the preceding write)' : '';
  const seconds = `${time.slice(0, 10)} ${time.slice(11, 19)} UTC`;
  return `Version ${version}  ${seconds}  ${printable(author)}${undoNote}${undo ? '' : "  (can't be undone)"}${timeNote}`;
}

function bodyOf(entry: HistoryEntry): string {
  const { changed } = entry;
  if (changed === null) return `  ${describeUnlisted(entry)}`;
  const differences = differencesIn(changed, entry.records);
  const [erased, ...more] = entry.erased ?? [];
  if (erased === undefined && changed.length === 0 && !entry.records?.length)
    return '  no value changed, but all watching guests were made to read their data again';
  if (erased === undefined) return indent(formatDifferences(differences, MAX_SHOWN));
  const others = more.length === 0 ? '' : ` and ${more.length} more`;
  const line = `erased: the old value of ${printable(erased.path)}${others}`;
  return indent(differences.length === 0 ? line : `${formatDifferences(differences, MAX_SHOWN)}\n${line}`);
}

function indent(text: string): string {
  return text.replace(/^/gm, '  ');
}

interface UndoFlags {
  readonly yes?: true;
  readonly dry_run?: true;
  readonly overwrite?: true;
  readonly expose?: true;
}

export function undoCommand(): Command {
  return manageCommand('undo', 'Revert a write, restoring everything that it removed or replaced.')
    .argument(
      '<version>',
      'Version number of the write to revert, as shown by metadctl history',
      parseVersion,
    )
    .option('--yes', 'Do not ask for confirmation')
    .option('--dry_run', 'Show what would be restored, and change nothing')
    .option(
      '--overwrite',
      'Revert the write even if later writes changed the same paths. The later changes to those paths are overwritten',
    )
    .option(
      '--expose',
      'Revert the write even if access rules or /self mappings have changed since, so that more clients could read the restored data',
    )
    .sessionAction((session, version: number, flags: UndoFlags) => undo(version, flags, session));
}

async function undo(version: number, flags: UndoFlags, session: ManageSession): Promise<void> {
  const { client, signal, output, print, show, warn } = session;
  const entry = await findEntry(client, version, signal);
  const how = { overwrite: flags.overwrite ?? false, expose: flags.expose ?? false, signal };
  const asking = client.dryRun.undo(version, { ...how, reach: flags.dry_run || !flags.yes });
  const { preview, warnings: previewed } = await withAdvice(awaitPreview(asking, flags));
  const unrestored = unrestoredWarnings(entry, preview);
  const warnings = [...previewed, ...unrestored, ...(preview?.undo === false ? [FINAL_UNDO] : [])];
  const reachReport = reachReportOf(preview);
  const changes = undoDifferences(entry, preview);
  const max = flags.dry_run ? MAX_SHOWN_IN_DRY_RUN : 2 * MAX_SHOWN;
  const described = describeUndo(version, entry, changes && formatDifferences(changes, max));
  const text =
    reachReport.reach === undefined ? described : `${described}\n${formatReachReport(reachReport)}`;
  if (output === 'table' && !flags.dry_run) print(text);
  warnings.forEach(warn);
  // A partial entry may hide changes that the undo does revert.
  if (changes?.length === 0 && unrestored.length > 0 && !entry?.partial) throw conflict(RESTORES_NOTHING);
  const resultFields = (all: readonly string[]) => ({
    changes: changes && printedChanges(changes),
    ...reachReport,
    ...(all.length > 0 && { warnings: all }),
  });
  if (flags.dry_run)
    return show(entry && { ...entry, ...resultFields(warnings) }, {
      table: () => text,
      value: () => String(version),
    });
  if (!flags.yes) await confirm(`Undo version ${version}?`, signal);
  const undoing = undoAsShown(client, version, flags.yes ? null : preview, how).catch((error: unknown) => {
    throw how.overwrite && !flags.yes && statusOf(error) === 412 && !mayHaveApplied(error)
      ? conflict(CHANGED_MEANWHILE)
      : error;
  });
  const undone = await withAdvice(undoing);
  if (undone.isUnchanged && unrestored.length > 0) throw conflict(RESTORES_NOTHING);
  const all = joinWarnings(warnings, [undone]);
  all.slice(warnings.length).forEach(warn);
  const isReversible = entry !== null && entry.changed !== null && changes?.length !== 0;
  show(
    { version: undone.version, ...resultFields(all) },
    {
      table: () =>
        undone.isUnchanged ? 'Nothing was changed.' : `Done.${isReversible ? ` ${undoAdvice(undone)}` : ''}`,
      value: () => String(undone.version),
    },
  );
}

const RESTORES_NOTHING = 'this undo would restore nothing, so nothing was changed';
const FINAL_UNDO = 'this undo is final: metadctl undo will not be able to reverse it';

const FLAGS: RemedyTexts = {
  overwrite: 'add --overwrite to undo it anyway',
  expose: 'review them, then add --expose to undo it anyway',
};

/** Turns the advice in a refusal into a flag of this command. */
async function withAdvice<T>(undoing: Promise<T>): Promise<T> {
  try {
    return await undoing;
  } catch (error) {
    if (error instanceof Error) error.message = refusalText(error, FLAGS);
    throw error;
  }
}

/** `partial` is set if the credential may not read all data, so that the entry may be missing changes. */
type FoundEntry = HistoryEntry & { readonly partial?: true };

/**
 * Reads the history entry of a version. Returns null if the credential may not read its changes; it may still be
 * allowed to undo them. Throws a CommandError if the version can't be undone.
 */
async function findEntry(
  client: MetadManageClient,
  version: number,
  signal: AbortSignal,
): Promise<FoundEntry | null> {
  const read = (partial: boolean) =>
    client.history('/', { before: version + 1, limit: 1, partial, signal }).catch(onStatus(403, null));
  const fullPage = await read(false);
  const entry = (fullPage ?? (await read(true)))?.changes[0];
  if (fullPage === null && entry?.version !== version) return null;
  if (entry?.version !== version)
    throw notFound(
      `the history has no version ${version}; metadctl history lists the available versions. Changes of leases, credentials, gateways, session settings and signing keys can't be undone`,
    );
  if (entry.undo) return fullPage === null ? { ...entry, partial: true } : entry;
  throw notFound(`version ${version} can't be undone: the content that it replaced is no longer kept`);
}

/** `changes` is null if they are too many to list. */
function describeUndo(version: number, entry: FoundEntry | null, changes: string | null): string {
  if (entry === null) return `This credential is not allowed to read the changes of version ${version}.`;
  const body =
    changes === null ? `too many values to list${describeChangedBranches(entry)}` : changes || 'nothing';
  const limit = entry.partial ? ' the following (only what your credential can read is shown)' : '';
  return `${headOf(entry)}\nUndoing it changes${limit}:\n${indent(body)}`;
}

export function treeOption(): Option {
  return new Option(
    '--tree <name>',
    'Show only changes to this kind of object. ' +
      'The path then selects objects of that kind, as in --tree host /web-1. ' +
      'Default: all kinds if the path is /, otherwise data',
  ).choices(['data', 'mapping', 'rule', 'host', 'profile', 'range', 'network']);
}

export function parseVersion(text: string): number {
  const number = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new InvalidArgumentError('expected a whole number');
}
