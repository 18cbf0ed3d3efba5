import { statSync } from 'node:fs';
import type { WriteResult } from '@metad/metad-api/client';
import { FileError } from '../../base/process/file-error.ts';
import { nameOfFile, readUserText } from '../../base/process/user-file.ts';
import type { Difference } from '../../operator/differences.ts';
import { parseTree } from '../../operator/files/parse-tree.ts';
import { withoutOperation } from '../../operator/problems.ts';
import { printable } from '../../operator/text.ts';
import { formatDifferences, printedChanges } from '../command/changes.ts';
import { CommandError, EXIT, statusOf } from '../command/command-error.ts';
import { confirm } from '../command/confirm.ts';
import { formatForecast } from '../command/forecast.ts';
import type { ManageSession } from '../command/manage-command.ts';
import { hideProgress, showProgress } from '../command/progress.ts';
import { joinWarnings, undoAdvice, type WriteFlags } from '../command/write.ts';
import { CLOUD_INIT, Definition } from '../definition/definition.ts';
import { readFolder } from '../definition/read-folder.ts';
import { addSections } from '../definition/read-sections.ts';
import { addTable, type TableFlags } from '../definition/read-table.ts';
import { makePlan, type Plan } from './plan.ts';
import { previewPlan } from './preview-plan.ts';

export interface ApplyFlags extends WriteFlags {
  readonly prune?: readonly string[];
  readonly take_over?: true;
  readonly exit_code?: true;
}

export interface SourceFlags extends TableFlags {
  readonly format?: 'json' | 'yaml' | 'csv';
}

const TABLE_FLAGS = [
  'name_column',
  'name_prefix_column',
  'address_column',
  'data_column',
  'network',
  'skip_invalid',
  'fix_names',
] as const;
const MAX_SHOWN = { beforeWrite: 100, dryRun: 10_000 };
/** How often a plan is made again without a part getting through. */
const MAX_ATTEMPTS = 5;

/** Reads a folder, a document or a table. `-` is standard input. Throws a FileError. */
export function readDefinition(source: string, flags: SourceFlags = {}): Definition {
  const { format } = flags;
  const name = nameOfFile(source);
  const isFolder = source !== '-' && isDirectory(source);
  const definition = isFolder ? readFolder(source, flags) : new Definition();
  if (!isFolder) {
    const text = readUserText(source);
    definition.isTable = format === undefined ? /\.(?:csv|tsv|txt)$/i.test(source) : format === 'csv';
    if (definition.isTable) {
      addTable(definition, { text, file: name }, flags);
      definition.exclude.push(CLOUD_INIT);
    } else addSections(definition, parseTree(text, name, { isJson: format === 'json' }));
  }
  const flag = TABLE_FLAGS.find((one) => flags[one] !== undefined);
  if (flag !== undefined && definition.columns.length === 0)
    throw new CommandError(`--${flag.replaceAll('_', '-')} is for tables, and ${name} has none`, EXIT.usage);
  // With --prune, a wrong folder or a truncated file would remove everything.
  if (definition.isEmpty) {
    const causes = definition.warnings.slice(0, 1).map((warning) => `; ${warning}`);
    throw new FileError(`${name} defines no data, host, address, range or network${causes.join()}`);
  }
  return definition;
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false; // Reading it gives the reason.
  }
}

/** Shows the plan, asks, and writes. Returns whether the cluster now has the definition. */
export async function apply(
  definition: Definition,
  flags: ApplyFlags,
  session: ManageSession,
): Promise<boolean> {
  const options = { prune: flags.prune ?? [], takesOver: flags.take_over ?? false };
  definition.warnings.forEach(session.warn);
  const plan = await makePlan(definition, options, session);
  const {
    changes,
    warnings: foreseen,
    reported,
    forecast,
  } = await previewPlan(plan, definition, flags).catch((error: unknown) => {
    throw explain(error, [], session.signal.aborted);
  });
  const { columns, fixedNames } = definition;
  const describe = () =>
    [...describeTables(definition, flags), describePlan(plan, changes, flags)].join('\n');
  if (session.output === 'table' && changes.length > 0) session.print(describe());
  if (session.output === 'table' && forecast.reach !== undefined) session.print(formatForecast(forecast));
  warnOf(plan.warnings, session);
  warnOf(foreseen, session);
  const writes = changes.length > 0 && !flags.dry_run;
  if (writes && !flags.yes) {
    if (session.output !== 'table') process.stderr.write(`${describe()}\n`);
    await confirm(`Make ${plural(changes.length, 'change')}?`, session.signal);
  }
  const results = writes ? await writeParts(plan, () => makePlan(definition, options, session), session) : [];
  const versions = results.map(({ version }) => version);
  const late = joinWarnings(reported, results).slice(reported.length);
  warnOf(late, session);
  const warnings = [...definition.warnings, ...plan.warnings, ...foreseen, ...late];
  session.show(
    {
      version: versions.at(-1) ?? null,
      versions,
      changes: printedChanges(changes),
      ...forecast,
      warnings,
      ...(columns.length > 0 && { columns }),
      ...(fixedNames.length > 0 && { fixedNames }),
    },
    {
      table: () => (changes.length === 0 ? 'Nothing to change.' : describeResults(results, writes)),
      value: () => versions.join('\n'),
    },
  );
  if (flags.exit_code && changes.length > 0)
    throw new CommandError(
      `the cluster differs from the files in ${plural(changes.length, 'place')}`,
      EXIT.differs,
    );
  return writes || changes.length === 0;
}

function warnOf(warnings: readonly string[], { warn }: ManageSession): void {
  warnings.slice(0, MAX_SHOWN.beforeWrite).forEach(warn);
  const left = warnings.length - MAX_SHOWN.beforeWrite;
  if (left > 0) warn(`… and ${plural(left, 'more warning')}; --dry-run -o json lists all`);
}

function describeTables({ columns, fixedNames }: Definition, flags: ApplyFlags): string[] {
  const shown = fixedNames.slice(0, flags.dry_run ? MAX_SHOWN.dryRun : MAX_SHOWN.beforeWrite);
  const left = fixedNames.length - shown.length;
  const rest = left > 0 ? [`  … and ${plural(left, 'more name')}; --dry-run -o json lists all`] : [];
  return [...columns, ...shown, ...rest].map(printable);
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
      `This takes ${plural(parts.length, 'write')}, restrictions first. After an interruption, run the command again.`,
    );
  return lines.join('\n');
}

function describeResults(results: readonly WriteResult[], hasTried: boolean): string {
  const [first, last] = [results[0], results.at(-1)];
  if (first === undefined || last === undefined)
    return hasTried ? 'Somebody else has made these changes meanwhile.' : '';
  if (first === last) return `Done. ${undoAdvice(first)}`;
  return `Done in ${plural(results.length, 'write')}, from version ${first.version} to ${last.version}. metadctl undo reverses one at a time, newest first.`;
}

/**
 * A condition also fails for a change beside the planned ones, or if the history is too short to tell. So the plan is made
 * again, and continues if it has only changes that the user has seen.
 */
async function writeParts(
  approved: Plan,
  replan: () => Promise<Plan>,
  { signal }: ManageSession,
): Promise<WriteResult[]> {
  const results: WriteResult[] = [];
  let { version, parts } = approved;
  try {
    for (let at = 0, attempts = 0; at < parts.length; ) {
      showProgress(`writing part ${results.length + 1} of ${results.length + parts.length - at}`);
      const result = await parts[at]?.send(version).catch((error: unknown) => {
        if (statusOf(error) !== 412) throw error;
      });
      if (result === undefined) {
        const plan = ++attempts < MAX_ATTEMPTS ? await replan() : null;
        if (plan === null || !isWithin(plan, approved))
          throw new CommandError('somebody else has changed a part of the plan meanwhile', EXIT.conflict);
        [version, parts, at] = [plan.version, plan.parts, 0];
        continue;
      }
      results.push(result);
      // Nobody else has written in between, so the rest of the plan is also true for this version.
      if (result.version === version + 1) version = result.version;
      [at, attempts] = [at + 1, 0];
    }
    return results;
  } catch (error) {
    throw explain(error, results, signal.aborted);
  } finally {
    hideProgress();
  }
}

function isWithin(plan: Plan, approved: Plan): boolean {
  const seen = Map.groupBy(
    approved.parts.flatMap((part) => part.differences),
    ({ place }) => place,
  );
  const textOf = ({ from, to }: Difference) => JSON.stringify([from, to]);
  return plan.parts.every(({ differences }) =>
    differences.every((one) => seen.get(one.place)?.some((other) => textOf(other) === textOf(one))),
  );
}

/** Adds to an error how far the plan got. */
function explain(error: unknown, results: readonly WriteResult[], isInterrupted: boolean): unknown {
  if (!(error instanceof Error)) return error;
  const done = `${plural(results.length, 'write')} got through, up to version ${results.at(-1)?.version}; run the command again for the rest`;
  // The write that was under way can still take effect.
  if (isInterrupted && results.length > 0) process.stderr.write(`metadctl: at least ${done}\n`);
  if (isInterrupted) return error;
  const isRefused = error instanceof CommandError || Number(statusOf(error)) < 500;
  const none = isRefused ? 'nothing was written' : 'run the command again';
  const message = `${withoutOperation(error)}; ${results.length > 0 ? done : none}`;
  if (statusOf(error) === 409) return new CommandError(printable(message), EXIT.conflict);
  error.message = message;
  return error;
}

export function plural(count: number, noun: string, nouns = `${noun}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? noun : nouns}`;
}
