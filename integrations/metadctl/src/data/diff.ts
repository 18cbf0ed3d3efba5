import { existsSync } from 'node:fs';
import { canonicalPath } from '@metad/kv-store/internal';
import type { Diff, DiffQuery, MetadManageClient } from '@metad/metad-api/client';
import { type Command, Option } from 'commander';
import { differencesIn } from '../../../operator-shared/src/differences.ts';
import { type Values, valuesAt } from '../../../operator-shared/src/values.ts';
import { notFound, usageError } from '../framework/command-error.ts';
import { ContextFile } from '../framework/context-file.ts';
import { type FormatFlags, formatOptions, readDocument } from '../framework/document-file.ts';
import { formatDifferences } from '../framework/format-differences.ts';
import { connectionOf, type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { parseVersion, treeOption } from './history.ts';
import { readContent } from './selection.ts';

/** Differences that a table shows. The other formats have all. */
const MAX_SHOWN = 1000;

const NOTES = `
With --with, "-" marks values that only this cluster has, and "+" values that
only the other cluster or the file has.`;

type DiffFlags = Partial<Pick<DiffQuery, 'from' | 'to' | 'tree'>> & FormatFlags & { readonly with?: string };

type Comparison = Omit<Diff, 'from' | 'to' | 'cursor'>;

export function diffCommand(): Command {
  const diff = manageCommand(
    'diff',
    'Compare two versions of the data, or compare the current data with another cluster or a file.',
  )
    .argument('[path]', 'Compare only this path and everything below it', '/')
    .option(
      '--from <version>',
      'Older version number to compare, as shown by metadctl history. Required unless you pass --with',
      parseVersion,
    )
    .option('--to <version>', 'Newer version number to compare. Default: the current version', parseVersion)
    .addOption(treeOption())
    .addOption(
      new Option(
        '--with <context|file>',
        'Compare the current data with a JSON or YAML file, or with another cluster, specified by the name of its context (saved connection)',
      ).conflicts(['from', 'to', 'tree']),
    )
    .addHelpText('after', NOTES);
  for (const option of formatOptions()) diff.addOption(option);
  return diff.sessionAction(async (session, path: string, flags: DiffFlags) => {
    const comparison = await compare(path, flags, session);
    session.show(comparison, {
      table: () => formatComparison(comparison),
      value: () => pathsOf(comparison, flags).join('\n'),
    });
  });
}

async function compare(
  path: string,
  flags: DiffFlags,
  { client, signal }: ManageSession,
): Promise<Comparison> {
  const { from, to, tree, with: other } = flags;
  if (other !== undefined) return compareWith(other, { client, path, signal }, flags);
  if (from === undefined)
    throw usageError('use --from VERSION or --with CONTEXT|FILE; metadctl history lists the versions');
  // The API would wait for a version that does not exist yet, but on a command line that is a typing mistake. This read
  // updates `client.version` to the cluster's newest version, so that the mistake can be refused.
  await client.history(path, { tree, limit: 1, signal });
  const last = to ?? from;
  if (last > client.version) throw notFound(`there is no version ${last}; the newest is ${client.version}`);
  return readAllPages(client, { from, to, path, tree }, signal);
}

async function readAllPages(
  client: MetadManageClient,
  query: DiffQuery,
  signal: AbortSignal,
): Promise<Omit<Diff, 'cursor'>> {
  let page = await client.diff(query, { signal });
  const pages = [page];
  while (page.cursor) {
    page = await client.diff({ ...query, cursor: page.cursor }, { signal });
    pages.push(page);
  }
  const { from, to, truncated } = page;
  const [changes, records] = [pages.flatMap((one) => one.changes), pages.flatMap((one) => one.records ?? [])];
  return { from, to, changes, ...(records.length > 0 && { records }), truncated };
}

/**
 * Returns the lines of `-o value`. Scripts take each line for a path of the data, so hosts, ranges and networks are
 * listed only with `--tree`.
 */
function pathsOf({ changes, records = [] }: Comparison, { tree }: DiffFlags): string[] {
  return [...changes, ...(tree === undefined ? [] : records)].map(({ path }) => path);
}

function formatComparison({ changes, records, truncated }: Comparison): string {
  const differences = differencesIn(changes, records);
  if (differences.length === 0) return 'There are no differences.';
  const text = formatDifferences(differences, MAX_SHOWN);
  return truncated ? `${text}\nThere are more differences. To see others, pass a more specific path.` : text;
}

interface DataSource {
  readonly client: MetadManageClient;
  readonly path: string;
  readonly signal: AbortSignal;
}

async function compareWith(other: string, here: DataSource, flags: FormatFlags): Promise<Comparison> {
  const { values: ours } = await readContent(here.client, here.path, here.signal);
  const theirs = await readOther(other, here, flags);
  if (ours.size === 0 && theirs.size === 0)
    throw notFound(`there is nothing at ${here.path}, neither in this cluster nor in ${other}`);
  const changes = [...new Set([...ours.keys(), ...theirs.keys()])]
    .filter((path) => ours.get(path) !== theirs.get(path))
    .sort()
    .map((path) => ({
      kind: 'data' as const,
      path,
      before: ours.get(path) ?? null,
      after: theirs.get(path) ?? null,
    }));
  return { changes, truncated: false };
}

async function readOther(name: string, { path, signal }: DataSource, flags: FormatFlags): Promise<Values> {
  const { contexts } = new ContextFile();
  const context = contexts.get(name);
  if (context === undefined && name !== '-' && !existsSync(name))
    throw notFound(
      `there is no context and no file called ${name}; metadctl context list shows the contexts`,
    );
  // The file has the content of `path`, as `metadctl get PATH -o json` prints it.
  if (context === undefined) return valuesAt(canonicalPath(path), readDocument(name, flags));
  const { MetadManageClient: Client } = await import('@metad/metad-api/client');
  const client = new Client(connectionOf(context));
  try {
    return (await readContent(client, path, signal)).values;
  } finally {
    client.close();
  }
}
