import { canonicalPath, parentOf } from '@metad/kv-store';
import type { MetadataValue, MetadManageClient } from '@metad/metad-api/client';
import { type Command, InvalidArgumentError } from 'commander';
import { CommandError, EXIT, nothingAt } from '../command/command-error.ts';
import { readDocument } from '../command/document-file.ts';
import { type ManageSession, type ProgramOptions, withClient } from '../command/manage-command.ts';
import { type PlannedWrite, type WriteFlags, write, writeCommand } from '../command/write.ts';
import { hiddenBy, merge, planChanges, planUnread, valuesAt } from './data-changes.ts';
import { collectFilters, type Filter, isForbidden, select, type Values } from './selection.ts';

interface DataFlags extends WriteFlags {
  readonly where?: readonly Filter[];
}

interface PutFlags extends DataFlags {
  readonly file?: string;
  readonly replace?: true;
}

const PUT_NOTES = `
The value is stored as text, exactly as typed. If it looks like an option, write
-- before the path: metadctl put -- /path -x

A file of plain text, such as a certificate, becomes one value.

* in a path matches any part of a name. This changes all places together:
  metadctl put '/nodes/*/ntp' 10.0.0.9 --where role=db`;

/** `put`: stores one value, or a document. */
export function putCommand(options: ProgramOptions): Command {
  return dataWriteCommand('put', 'Store a value, or the content of a file.')
    .alias('set')
    .argument('[value]', 'The new value')
    .option('-f, --file <file>', 'Merge this JSON or YAML file into the path; - is standard input')
    .option('--replace', 'Also remove everything else at the path')
    .addHelpText('after', PUT_NOTES)
    .action(async (path: string, value: string | undefined, flags: PutFlags, command: Command) => {
      const document = documentOf(value, flags.file);
      await withClient(command, options, async (session) =>
        write(await planPut(path, document, flags, session), flags, session),
      );
    });
}

async function planPut(
  path: string,
  document: MetadataValue,
  { where, replace }: PutFlags,
  { client, signal }: ManageSession,
): Promise<PlannedWrite> {
  const canBeUnread = !path.includes('*') && !replace;
  const found = await select(client, { path, where }, signal).catch((error: unknown) => {
    if (canBeUnread && isForbidden(error)) return null;
    throw error;
  });
  if (found === null) return planUnread(path, valuesAt(path, document));
  const { content, places, hasWildcard } = found;
  const changes = [...places].map(([place, before]) => {
    const values = valuesAt(place, document);
    return { path: place, before, after: replace ? values : merge(before, values) };
  });
  const plan = planChanges(changes, content, { isExact: hasWildcard });
  const earlier = content.values.size > 0 ? content.values : await valueAbove(client, path, signal);
  const differences = [...hiddenBy(plan.differences, earlier), ...plan.differences];
  return { ...plan, differences, needsConsent: hasWildcard };
}

/** Finds the value that new content at a path will hide. */
async function valueAbove(client: MetadManageClient, path: string, signal: AbortSignal): Promise<Values> {
  try {
    for (let up = parentOf(path); up !== null; up = parentOf(up)) {
      for await (const leaf of client.data.leaves(up, { pageSize: 1, signal })) return new Map([leaf]);
    }
  } catch (error) {
    // The credential may read only a part of the data.
    if (!isForbidden(error)) throw error;
  }
  return new Map();
}

function documentOf(value: string | undefined, file: string | undefined): MetadataValue {
  if (value !== undefined && file === undefined) return value;
  if (value === undefined && file !== undefined) return readDocument(file);
  throw new CommandError('pass either a value or -f FILE', EXIT.usage);
}

/** `delete`: removes everything at and below a path. */
export function deleteCommand(options: ProgramOptions): Command {
  return dataWriteCommand('delete', 'Remove a value, or everything below a path.')
    .alias('rm')
    .action((path: string, flags: DataFlags, command: Command) =>
      withClient(command, options, async (session) => {
        const { client, signal } = session;
        const { content, places, hasWildcard } = await select(client, { path, where: flags.where }, signal);
        const changes = [...places]
          .filter(([, before]) => before.size > 0)
          .map(([place, before]) => ({ path: place, before, after: new Map() }));
        if (changes.length === 0) throw nothingAt(path);
        await write({ ...planChanges(changes, content), needsConsent: hasWildcard }, flags, session);
      }),
    );
}

/** Refuses an empty path, because an unset variable in a script must not mean all data. */
function parsePath(path: string): string {
  if (path !== '') return canonicalPath(path);
  throw new InvalidArgumentError('Expected a path, such as /nodes/web-1, or / for all data.');
}

function dataWriteCommand(name: string, description: string): Command {
  return writeCommand(name, description)
    .argument('<path>', 'Path in the data; * matches any part of a name', parsePath)
    .option(
      '--where <key=value>',
      'Only where * matches a branch with this value (repeatable)',
      collectFilters,
    );
}
