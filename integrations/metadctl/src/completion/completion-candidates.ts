import type { Command, Option } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';
import { ContextFile } from '../framework/context-file.ts';
import { type ManageSession, manageCommand, Program } from '../framework/manage-command.ts';
import { asDeclared, withHyphens } from '../framework/option-spelling.ts';

// Finds the candidates for tab completion. The shell scripts in completion.ts get them through the hidden command
// `metadctl complete`. Commands and options come from the program, and paths, hosts, ranges and networks from the
// cluster.

/** This result tells the shell script to complete file names by itself. */
const FILES = ':files';

/** Longer than a node on another continent needs, and short enough for a user who waits at the prompt. */
const TIME_LIMIT_MS = 1_500;
const MAX_NAMES = 1_000;

/** Returns the completions of the last word of a command line, or only `:files`. */
export async function complete(program: Command, words: readonly string[]): Promise<readonly string[]> {
  const current = words.at(-1) ?? '';
  const earlier = words.slice(0, -1);
  const { command, operands, pendingOption } = locate(program, earlier);
  const candidates = (): readonly string[] | Promise<readonly string[]> => {
    if (pendingOption !== null) {
      const fromCluster = clusterCandidates(/<(.*)>/.exec(pendingOption.flags)?.[1], current, earlier);
      return (
        pendingOption.argChoices ??
        fromCluster ??
        localCandidates(pendingOption.long === '--context' ? 'context' : pendingOption.flags)
      );
    }
    const help = command.createHelp();
    if (current.startsWith('-'))
      return help.visibleOptions(command).flatMap(({ long }) => (long ? withHyphens(long) : []));
    if (command.commands.length > 0) return help.visibleCommands(command).map((one) => one.name());
    const { registeredArguments: expected } = command;
    const argument = expected[operands] ?? expected.findLast(({ variadic }) => variadic);
    if (argument === undefined) return [];
    const kind = argument.name().toLowerCase();
    if (argument.argChoices !== undefined || !takesEndpoints(command))
      return argument.argChoices ?? localCandidates(kind);
    return kind === 'path'
      ? pathCandidates(current, earlier)
      : (clusterCandidates(kind, current, earlier) ?? localCandidates(kind));
  };
  const found = await candidates();
  // An option that was begun with underscores is completed too.
  const start = pendingOption === null && current.startsWith('--') ? withHyphens(current) : current;
  return found[0] === FILES ? found : found.filter((word) => word.startsWith(start));
}

/** Where the word to complete stands in the command line. */
interface Position {
  readonly command: Command;
  /** Number of arguments before the current word. */
  readonly operands: number;
  /** The option whose value is the current word. */
  readonly pendingOption: Option | null;
}

function locate(program: Command, words: readonly string[]): Position {
  let command = program;
  let operands = 0;
  let pendingOption: Option | null = null;
  for (const word of words) {
    if (pendingOption !== null) {
      pendingOption = null;
    } else if (word.startsWith('-') && word !== '-') {
      // The common options may also come before the command.
      const owner = command === program ? manageCommand('any', '') : command;
      const declared = asDeclared(owner, word);
      const option = owner.options.find(({ long, short }) => declared === long || declared === short);
      pendingOption = option?.required ? option : null;
    } else {
      const next = command.commands.find((one) => one.name() === word);
      if (next === undefined) operands += 1;
      else command = next;
    }
  }
  return { command, operands, pendingOption };
}

function takesEndpoints({ options }: Command): boolean {
  return options.some(({ long }) => long === '--endpoints');
}

/**
 * Returns the candidates that need no cluster: the names of metadctl's contexts (saved connections), `:files`, or
 * nothing. `syntax` is the name of an argument or the flags of an option, such as `folder` or `--cert <path>`.
 */
function localCandidates(syntax: string): readonly string[] {
  if (/^context$/i.test(syntax)) return [...new ContextFile().contexts.keys()];
  return /path|file|dir|folder/i.test(syntax) ? [FILES] : [];
}

/** Queries the cluster for its hosts, profiles, ranges or networks. Null for any other kind of value. */
function clusterCandidates(
  kind: string | undefined,
  prefix: string,
  earlier: readonly string[],
): Promise<readonly string[]> | null {
  if (kind !== 'host' && kind !== 'profile' && kind !== 'range' && kind !== 'network') return null;
  return readFromCluster(earlier, async ({ client, signal }) => {
    const options = { pageSize: MAX_NAMES, consistency: 'local', signal } as const;
    if (kind === 'range') return (await client.ranges.page(options)).items.map(({ range }) => range);
    const page = await (kind === 'host'
      ? client.hosts.page({ ...options, prefix })
      : client[`${kind}s`].page(options));
    // A mapping to /nodes/NAME creates a host with any NAME, even one with control characters.
    return page.items.map(({ name }) => name).filter((name) => name === printable(name));
  });
}

/** Queries the cluster for the names that continue a path. */
function pathCandidates(current: string, earlier: readonly string[]): Promise<readonly string[]> {
  const end = current.lastIndexOf('/') + 1;
  const parent = current.slice(0, end) || '/';
  return readFromCluster(earlier, async ({ client, signal }) => {
    const found: string[] = [];
    const options = { prefix: current.slice(end), consistency: 'local', signal } as const;
    for await (const name of client.data.names(parent, options))
      if (found.push(`${parent}${name}`) === MAX_NAMES) break;
    return found;
  });
}

/**
 * Connects to the cluster that the finished command would use, and runs `read`. That cluster is chosen by flags among
 * the earlier words, by environment variables, or by the current context.
 */
async function readFromCluster(
  earlier: readonly string[],
  read: (session: ManageSession) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  let found: readonly string[] = [];
  const signal = AbortSignal.timeout(TIME_LIMIT_MS);
  // This command only parses the connection flags as a real command would, and ignores the rest.
  const parser = manageCommand('names', '');
  new Program({ print: () => undefined, interruption: () => signal }).addCommand(parser);
  await parser
    .allowUnknownOption()
    .allowExcessArguments()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined })
    .sessionAction(async (session) => {
      found = await read(session);
    })
    .parseAsync(
      earlier.map((word) => asDeclared(parser, word)),
      { from: 'user' },
    );
  return found;
}
