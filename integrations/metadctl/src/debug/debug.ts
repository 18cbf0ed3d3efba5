import { randomUUID } from 'node:crypto';
import { accessSync, constants, lstatSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { isatty } from 'node:tty';
import { duration, openOutput, PACKAGE_VERSION, PROFILE_MS, writerOf } from '@metad/cluster-api/internal';
import { writeDurably } from '@metad/kv-store/internal';
import { type Command, Option } from 'commander';
import { listNodes } from '../../../operator-shared/src/cluster-view.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { withFileErrors } from '../backup-targets/backup-target.ts';
import { conflict, failingAs, unavailable, usageError } from '../framework/command-error.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { hideProgress, showProgress } from '../framework/progress.ts';
import { type Collected, collect, json } from './collect.ts';

/** The next step after a failed request, by HTTP status. */
const ADVICE = new Map<number | null, string>([
  [401, 'Check that this node accepts your token or certificate'],
  [
    403,
    'Use a credential with the scope admin, and do not list invited learners (read-only nodes that have joined with an invitation) in --endpoints',
  ],
  [404, 'Check that this is a manage port'],
  [409, 'Wait until the other CPU profile has finished, and run the command again'],
]);
const DEFAULT_ADVICE = 'Check that the node is running and reachable, and read the log on its machine';

/** `debug` contacts only `--endpoints`, so the admin token never goes to an address that a node has reported. */
export function debugCommand(): Command {
  return manageCommand('debug', 'Write a support bundle with diagnostics of each node in --endpoints.')
    .argument('[file]', 'Archive to create, or - for standard output. Default: metad-debug-TIME.tar.gz')
    .addOption(
      new Option('--duration <time>', 'How long to record the CPU profiles, from 100ms to 1m')
        .argParser(flagParser(duration(PROFILE_MS)))
        .default(10_000, '10s'),
    )
    .sessionAction((session, file: string | undefined, flags: { duration: number }) =>
      writeBundle(session, file, flags.duration),
    );
}

async function writeBundle(
  session: ManageSession,
  path: string | undefined,
  durationMs: number,
): Promise<void> {
  const time = new Date();
  const name = `metad-debug-${time.toISOString().replace(/[-:]|\.\d+/g, '')}`;
  const file = path ?? `${name}.tar.gz`;
  checkTarget(file);
  const nodes = await collectAll(session, durationMs);
  const endpoints = nodes.map((node, index) => {
    const { host, id } = node;
    if (!hasFiles(node)) return { host, id, folder: null };
    const isUnique = Number.isInteger(id) && nodes.findIndex((other) => other.id === id) === index;
    return { host, id, folder: isUnique ? `node-${id}` : `endpoint-${index + 1}` };
  });
  const problems = findProblems(nodes, false);
  const manifest = { metadctl: PACKAGE_VERSION, time: time.toISOString(), durationMs, endpoints, problems };
  const entries = nodes.flatMap(({ files }, index) =>
    Object.entries(files).map(
      ([part, text]) => [`${name}/${endpoints[index]?.folder}/${part}`, text] as const,
    ),
  );
  const archive = await pack([[`${name}/manifest.json`, json(manifest)], ...entries], time);
  const reached = `${nodes.filter(hasFiles).length} of ${plural(nodes.length, 'endpoint')}`;
  if (file === '-') {
    const output = writerOf(await openOutput(file, session.signal));
    await withFileErrors('standard output', () => pipeline([archive], output));
    process.stderr.write(`Wrote a bundle with data from ${reached}.\n`);
    return;
  }
  const part = join(dirname(file), `.metad-debug-${randomUUID()}`);
  failingAs(`cannot write ${file}`, () => writeDurably(file, archive, { replaces: false, part }));
  session.show(
    { file, ...manifest },
    {
      table: () =>
        `Wrote ${printable(file)} with data from ${reached}.\n` +
        'The bundle contains addresses and network names, but no tokens, keys or stored values.',
      value: () => file,
    },
  );
}

/** Returns a compressed tar archive of text files that only their owner can read. */
async function pack(files: readonly (readonly [name: string, text: string])[], mtime: Date): Promise<Buffer> {
  const [{ packTar }, { gzipSync }] = await Promise.all([import('modern-tar'), import('node:zlib')]);
  const entries = files.map(([name, body]) => ({
    header: { name, size: Buffer.byteLength(body), mode: 0o600, mtime },
    body,
  }));
  return gzipSync(await packTar(entries));
}

/** Queries all endpoints in parallel, and prints a warning for each problem. Throws if no bundle should be written. */
async function collectAll(
  { eachNode, signal, warn }: ManageSession,
  durationMs: number,
): Promise<Collected[]> {
  showProgress(`recording CPU profiles for ${durationMs / 1000} s`);
  const nodes = await collect(eachNode({ retries: false }), durationMs, signal).finally(hideProgress);
  signal.throwIfAborted();
  const errors = nodes.flatMap(({ failures }) => failures.map(({ error }) => error));
  const refusal = errors.find(({ kind }) => kind === 'forbidden');
  if (refusal !== undefined && nodes.every(({ diagnostics }) => diagnostics === null)) throw refusal;
  for (const problem of findProblems(nodes, true)) warn(problem);
  if (nodes.some(hasFiles)) return nodes;
  throw unavailable('no node provided any data, so no bundle was written');
}

function hasFiles({ files }: Collected): boolean {
  return Object.keys(files).length > 0;
}

/** Lists what is missing from the bundle. Error messages are not redacted, so only the terminal may show them. */
function findProblems(nodes: readonly Collected[], quotesErrors: boolean): string[] {
  const problems = nodes.flatMap(({ host, failures, diagnostics }) => {
    if (diagnostics?.consensus === null)
      return `${host}: the consensus thread did not respond, so its diagnostics are missing from the bundle. Check the node's disk, and restart the node if the thread remains stuck`;
    const error = failures[0]?.error;
    if (error === undefined) return [];
    const parts = failures.map(({ part }) => part).join(', ');
    const cause = quotesErrors ? error.message : (error.status ?? 'no response');
    return `${host}: could not collect ${parts} (${cause}). ${ADVICE.get(error.status) ?? DEFAULT_ADVICE}`;
  });
  const members = new Map(nodes.flatMap(({ view }) => view?.members ?? []).map((one) => [one.id, one]));
  const missing = [...members.values()].filter(({ id }) => !nodes.some((node) => node.id === id));
  const unidentified = nodes.filter(({ id }) => id === null);
  const advice =
    missing.length > unidentified.length
      ? '. Check that --endpoints lists the manage port of each member'
      : '';
  if (missing.length > 0)
    problems.push(`did not reach ${listNodes(missing.sort((a, b) => a.id - b.id))}${advice}`);
  return problems;
}

/** Fails before the nodes are profiled if the file cannot be created. */
function checkTarget(file: string): void {
  if (file === '-' && isatty(1))
    throw usageError('standard output is a terminal; redirect it, as in metadctl debug - > bundle.tar.gz');
  if (file === '-') return;
  if (file === '' || file.endsWith('/'))
    throw usageError('expected the name of a file, such as bundle.tar.gz');
  if (failingAs(`cannot write ${file}`, () => lstatSync(file, { throwIfNoEntry: false })))
    throw conflict(`${file} already exists; choose another file name`);
  failingAs(`cannot write ${file}`, () => accessSync(dirname(file), constants.W_OK));
}
