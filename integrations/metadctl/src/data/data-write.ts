import { canonicalPath, findNameFault } from '@metad/kv-store/internal/portable';
import type { Command } from 'commander';
import { Leaves } from '../../../operator-shared/src/files/leaves.ts';
import { asParsed, type Parsed } from '../../../operator-shared/src/files/tree.ts';
import { parseMergedPath, parseWrittenPath } from '../framework/argument-parsers.ts';
import { nothingAt, usageError } from '../framework/command-error.ts';
import { type FormatFlags, formatOptions, readDocument } from '../framework/document-file.ts';
import { enclosingLeaseId } from '../framework/fence.ts';
import { type ManageCommand, type ManageSession, withClient } from '../framework/manage-command.ts';
import { type PlannedWrite, type WriteFlags, write, writeCommand } from '../framework/write.ts';
import { merge, planBlindWrite, planChanges } from './data-changes.ts';
import { collectFilters, type Filter, isForbidden, select } from './selection.ts';

interface DataFlags extends WriteFlags {
  readonly where?: readonly Filter[];
}

interface PutFlags extends DataFlags, FormatFlags {
  readonly file?: string;
  readonly replace?: true;
  readonly lease?: true;
}

const PUT_NOTES = `
The value is stored as text, exactly as typed. If it looks like an option, write
-- before the path: metadctl put -- /path -x

A script or a plain text, such as a certificate, becomes one value without its
last line break. --raw stores any text file whole.

* matches any characters within one path segment. This example changes all matching paths in one write:
  metadctl put '/nodes/*/ntp' 10.0.0.9 --where role=db`;

export function putCommand(): Command {
  // Whether the path may end with a slash depends on `--replace`, so the action gets it as it was typed.
  const put = dataWriteCommand(
    'put',
    'Store a value, or the contents of a file, at a path.',
    (path) => parseMergedPath(path) && path,
  )
    .argument('[value]', 'Value to store. Omit the value if you pass --file')
    .option(
      '-f, --file <file>',
      'Merge this JSON or YAML file into the data at the path. Use - to read standard input',
    )
    .option(
      '--replace',
      'Replace the data at the path instead of merging: delete existing values that are not in the new data',
    )
    .option(
      '--lease',
      'Attach the values to the lease of the enclosing metadctl lock, so that they are deleted when it ends',
    )
    .addHelpText('after', PUT_NOTES);
  for (const option of formatOptions()) put.addOption(option);
  return put.action(async (path: string, value: string | undefined, flags: PutFlags, command: Command) => {
    const document = documentOf(value, flags);
    const fault = flags.replace || Array.isArray(document.tree) ? findNameFault(path) : null;
    if (fault !== null) throw usageError(`the path to replace ${fault}`);
    const leaseId = flags.lease && enclosingLeaseId();
    if (flags.lease && leaseId === undefined)
      throw usageError('--lease works only inside metadctl lock, which sets METAD_LEASE_ID');
    await withClient(command, async (session) =>
      write({ ...(await planPut(canonicalPath(path), document, flags, session)), leaseId }, flags, session),
    );
  });
}

async function planPut(
  path: string,
  document: Parsed,
  { where, replace, lease }: PutFlags,
  { client, signal }: ManageSession,
): Promise<PlannedWrite> {
  // A credential may be allowed to write but not to read. A plain merge still works then: it needs no old values.
  const mayWriteWithoutReading = !path.includes('*') && !replace;
  const found = await select(client, { path, where }, signal).catch((error: unknown) => {
    if (mayWriteWithoutReading && isForbidden(error)) return null;
    throw error;
  });
  if (found === null) return planBlindWrite(path, document);
  const { content, matches, hasWildcard } = found;
  const changes = [...matches].map(([match, before]) => {
    const leaves = new Leaves().add(match, document);
    // Only a write attaches a value to a lease or makes it permanent, so even an unchanged value is written then.
    const isRewritten = (leaf: string) => leaves.values.has(leaf) && (lease || content.leased.has(leaf));
    const kept = [...before].filter(([leaf]) => !isRewritten(leaf));
    return { path: match, before: new Map(kept), after: replace ? leaves.values : merge(before, leaves) };
  });
  const plan = await planChanges(
    changes,
    content,
    { client, signal },
    { requiresUnchanged: hasWildcard, isMerge: !replace },
  );
  // The plan treats a rewritten value as new, but the user must see what it replaces.
  const differences = plan.differences.map((one) =>
    one.from === null ? { ...one, from: content.values.get(one.place) ?? null } : one,
  );
  return { ...plan, differences, needsConsent: hasWildcard };
}

function documentOf(value: string | undefined, flags: PutFlags): Parsed {
  const { file, raw, format } = flags;
  if (file === undefined && (raw || format)) throw usageError('--raw and --format need -f FILE');
  if (value !== undefined && file === undefined) return asParsed(value, 'the value');
  if (value === undefined && file !== undefined) return readDocument(file, flags);
  throw usageError('pass either a value or -f FILE');
}

export function deleteCommand(): Command {
  return dataWriteCommand(
    'delete',
    'Remove a value, or everything below a path.',
    parseWrittenPath,
  ).sessionAction(async (session, path: string, flags: DataFlags) => {
    const { client, signal } = session;
    const { content, matches, hasWildcard } = await select(client, { path, where: flags.where }, signal);
    const changes = [...matches]
      .filter(([, before]) => before.size > 0)
      .map(([match, before]) => ({ path: match, before, after: new Map() }));
    if (changes.length === 0) throw nothingAt(path);
    const plan = await planChanges(changes, content, session);
    await write({ ...plan, needsConsent: hasWildcard }, flags, session);
  });
}

function dataWriteCommand(
  name: string,
  description: string,
  parsePath: (text: string) => string,
): ManageCommand {
  return writeCommand(name, description)
    .argument(
      '<path>',
      'Path in the metadata, such as /nodes/web-1/ip. The wildcard * matches any characters within one path segment',
      parsePath,
    )
    .option(
      '--where <key=value>',
      'If the path contains *, select only the matches whose child KEY has this VALUE. ' +
        'For example, with /nodes/*/ntp, role=db selects each NAME for which /nodes/NAME/role is db (repeatable)',
      collectFilters,
    );
}
