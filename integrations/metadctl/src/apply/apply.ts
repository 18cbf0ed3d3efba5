import { nameOfFile, readUserText } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import type { WriteResult } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import { parseTree } from '../../../operator-shared/src/files/parse-tree.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { CLOUD_INIT, DesiredState } from '../desired-state/desired-state.ts';
import { readFolder } from '../desired-state/read-folder.ts';
import { addSections } from '../desired-state/read-sections.ts';
import { addTable, type TableFlags } from '../desired-state/read-table.ts';
import { isFolder } from '../framework/boot-files.ts';
import { CommandError, EXIT, usageError } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { formatDifferences, printedChanges } from '../framework/format-differences.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { formatReachReport } from '../framework/reach.ts';
import { joinWarnings, undoAdvice, type WriteFlags } from '../framework/write.ts';
import { makePlan, type Plan } from './plan.ts';
import { previewPlan } from './preview-plan.ts';
import { explainFailure, writeParts } from './write-parts.ts';

// `metadctl apply` has four stages. It reads the files into a desired state, compares that with the cluster (plan.ts),
// lets the cluster preview the plan (preview-plan.ts), and writes it (write-parts.ts). `metadctl import` uses the last
// three stages, too.

export interface ApplyFlags extends WriteFlags {
  readonly prune?: readonly string[];
  readonly take_over?: true;
  readonly take_data?: true;
  readonly exit_code?: true;
  readonly literal?: true;
}

export interface InputFlags extends TableFlags {
  readonly format?: 'json' | 'yaml' | 'csv';
}

const TABLE_FLAGS = [
  'name_column',
  'name_prefix_column',
  'address_column',
  'data_column',
  'ignore_column',
  'mac_column',
  'tenant_column',
  'network_column',
  'cloud_init_column',
  'profile_column',
  'meta_column',
  'network',
  'skip_invalid',
  'fix_names',
] as const;
const MAX_SHOWN = { beforeWrite: 100, dryRun: 10_000 };

/**
 * Reads the desired state from a folder, a YAML or JSON file, or a CSV table. `-` is standard input. Throws a
 * FileError.
 */
export function readDesiredState(source: string, flags: InputFlags = {}): DesiredState {
  const { format } = flags;
  const name = nameOfFile(source);
  const readsFolder = source !== '-' && isFolder(source);
  const desired = readsFolder ? readFolder(source, flags) : new DesiredState();
  if (!readsFolder) {
    const text = readUserText(source);
    desired.isTable = format === undefined ? /\.(?:csv|tsv|txt)$/i.test(source) : format === 'csv';
    if (desired.isTable) {
      addTable(desired, { text, file: name }, flags);
      desired.exclude.push(CLOUD_INIT);
    } else addSections(desired, parseTree(text, name, { isJson: format === 'json' }));
  }
  const flag = TABLE_FLAGS.find((one) => flags[one] !== undefined);
  if (flag !== undefined && desired.columnNotes.length === 0)
    throw usageError(
      `--${flag.replaceAll('_', '-')} applies only to CSV tables, but ${name} does not contain one`,
    );
  // With --prune, a wrong folder or a truncated file would remove everything.
  if (desired.isEmpty) {
    const causes = desired.warnings.slice(0, 1).map((warning) => `; ${warning}`);
    throw new FileError(`${name} defines no data, host, profile, address, range or network${causes.join()}`);
  }
  return desired;
}

/** Shows the plan, asks the user, and writes. Returns whether the cluster has the desired state afterwards. */
export async function apply(
  desired: DesiredState,
  flags: ApplyFlags,
  session: ManageSession,
): Promise<boolean> {
  const options = {
    prune: flags.prune ?? [],
    takesOver: flags.take_over ?? false,
    takeData: flags.take_data,
    expose: flags.expose,
  };
  if (flags.literal) desired.isLiteral = true;
  desired.warnings.forEach(session.warn);
  const plan = await makePlan(desired, options, session);
  const {
    changes,
    warnings: previewWarnings,
    nodeWarnings,
    reachReport,
  } = await previewPlan(plan, desired, flags).catch((error: unknown) => {
    throw explainFailure(error, { isInterrupted: session.signal.aborted });
  });
  const { columnNotes, fixedNames } = desired;
  const describe = () => [...describeTables(desired, flags), describePlan(plan, changes, flags)].join('\n');
  if (session.output === 'table' && changes.length > 0) session.print(describe());
  // The reach of several writes is that of the largest one.
  if (session.output === 'table' && reachReport.reach !== undefined)
    session.print(formatReachReport(reachReport, plan.parts.length > 1 ? 'at least' : 'about'));
  warnOf(plan.warnings, session);
  warnOf(plan.spared.warnings, session);
  warnOf(previewWarnings, session);
  const willWrite = changes.length > 0 && !flags.dry_run;
  if (willWrite && !flags.yes) {
    if (session.output !== 'table') process.stderr.write(`${describe()}\n`);
    await confirm(`Make ${plural(changes.length, 'change')}?`, session.signal);
  }
  const results = willWrite ? await writeParts(plan, () => makePlan(desired, options, session), session) : [];
  const versions = results.map(({ version }) => version);
  // The writes repeat the warnings of the preview, so only the new ones are printed.
  const writeWarnings = joinWarnings(nodeWarnings, results).slice(nodeWarnings.length);
  warnOf(writeWarnings, session);
  const warnings = [
    ...desired.warnings,
    ...plan.warnings,
    ...plan.spared.warnings,
    ...previewWarnings,
    ...writeWarnings,
  ];
  const unchanged = plan.spared.warnings.length > 0 ? 'Nothing else to change.' : 'Nothing to change.';
  session.show(
    {
      version: versions.at(-1) ?? null,
      versions,
      changes: printedChanges(changes),
      ...reachReport,
      warnings,
      ...(columnNotes.length > 0 && { columns: columnNotes }),
      ...(fixedNames.length > 0 && { fixedNames }),
    },
    {
      table: () => (changes.length === 0 ? unchanged : describeResults(results, willWrite)),
      value: () => versions.join('\n'),
    },
  );
  const places = changes.length + plan.spared.differing;
  if (flags.exit_code && places > 0)
    throw new CommandError(`the cluster differs from the files in ${plural(places, 'place')}`, EXIT.differs);
  return willWrite || changes.length === 0;
}

function warnOf(warnings: readonly string[], { warn }: ManageSession): void {
  warnings.slice(0, MAX_SHOWN.beforeWrite).forEach(warn);
  const left = warnings.length - MAX_SHOWN.beforeWrite;
  if (left > 0) warn(`… and ${plural(left, 'more warning')}; --dry-run -o json lists all`);
}

function describeTables({ columnNotes, fixedNames }: DesiredState, flags: ApplyFlags): string[] {
  const shown = fixedNames.slice(0, flags.dry_run ? MAX_SHOWN.dryRun : MAX_SHOWN.beforeWrite);
  const left = fixedNames.length - shown.length;
  const rest = left > 0 ? [`  … and ${plural(left, 'more name')}; --dry-run -o json lists all`] : [];
  return [...columnNotes, ...shown, ...rest].map(printable);
}

function describePlan({ parts }: Plan, changes: readonly Difference[], flags: ApplyFlags): string {
  const shown = changes.slice(0, flags.dry_run ? MAX_SHOWN.dryRun : MAX_SHOWN.beforeWrite);
  const lines = [formatDifferences(shown)];
  if (shown.length < changes.length)
    lines.push(
      `  … and ${(changes.length - shown.length).toLocaleString('en')} more; --dry-run -o json lists all`,
    );
  const countOf = (test: (one: Difference) => boolean) =>
    changes.reduce((sum, one) => sum + Number(test(one)), 0);
  const [added, removed] = [countOf(({ from }) => from === null), countOf(({ to }) => to === null)];
  const [a, c, r] = [added, changes.length - added - removed, removed].map((count) =>
    count.toLocaleString('en'),
  );
  lines.push(`Plan: ${a} to add, ${c} to change, ${r} to remove.`);
  if (parts.length > 1)
    lines.push(
      `This takes ${plural(parts.length, 'write')}; changes that restrict access are written first. If the command is interrupted, run it again.`,
    );
  return lines.join('\n');
}

function describeResults(results: readonly WriteResult[], hasTriedToWrite: boolean): string {
  const [first] = results;
  if (first === undefined)
    return hasTriedToWrite
      ? 'These changes have been made meanwhile, by somebody else or by an earlier attempt.'
      : '';
  // A write that changes no value, such as one that only makes the value of a lease permanent, has no version of its own.
  const versions = results.filter(({ isUnchanged }) => !isUnchanged);
  const [oldest = first, newest = oldest] = [versions[0], versions.at(-1)];
  if (oldest === newest) return `Done. ${undoAdvice(oldest)}`;
  return `Done in ${plural(versions.length, 'write')}, from version ${oldest.version} to ${newest.version}. To reverse them, run metadctl undo for each write, newest first.`;
}
