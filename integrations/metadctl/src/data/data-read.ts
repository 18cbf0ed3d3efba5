import { canonicalPath } from '@metad/kv-store/internal';
import type { MetadataValue } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError, notFound, nothingAt } from '../framework/command-error.ts';
import { contentText } from '../framework/format-differences.ts';
import { manageCommand } from '../framework/manage-command.ts';
import { formatContent, formatTable, forStream, leavesOf } from '../framework/output.ts';
import { addressToAsk } from '../hosts/explain.ts';

export function getCommand(): Command {
  return manageCommand('get', 'Show a value, or everything below a path.')
    .argument('[path]', 'Path in the metadata, such as /nodes/web-1', '/')
    .option(
      '--as <host>',
      'Show the path as this host would see it, including paths below /self. Specify the host by name, address or ID',
    )
    .sessionAction(async (session, path: string, { as: host }: { as?: string }) => {
      const { client, output, signal, print } = session;
      const ip = host === undefined ? undefined : await addressToAsk(host, session);
      const state =
        ip === undefined
          ? await client.data.get(path, { signal })
          : await client.preview({ ip, path }, { signal });
      if (!state.found) throw nothingAt(path);
      print(output === 'table' ? contentTable(state.value) : formatContent(state.value, output));
    });
}

/** Formats a branch as a table. A single value is printed as it is, so that a script can use it without `-o value`. */
function contentTable(content: MetadataValue): string {
  if (typeof content === 'string') return forStream(process.stdout, content);
  return formatTable(leavesOf(content).map((row) => row.map(printable)));
}

export function listCommand(): Command {
  return manageCommand(
    'list',
    'List the keys directly below a path. Keys that have children end with a slash.',
  )
    .argument('[path]', 'Path in the metadata, such as /nodes/web-1', '/')
    .sessionAction(async ({ client, signal, show }, path: string) => {
      const names: string[] = [];
      for await (const name of client.data.names(path, { signal })) names.push(name);
      if (names.length === 0 && canonicalPath(path) !== '/') {
        const { found } = await client.data.get(path, { signal });
        throw found
          ? new CommandError(`${path} is a value; show it with metadctl get ${path}`)
          : nothingAt(path);
      }
      show(names, { table: () => names.map(printable).join('\n'), value: () => names.join('\n') });
    });
}

/**
 * `find`: searches all names and values. That includes hidden values, such as /a while /a/b exists, which `get` does
 * not show.
 */
export function findCommand(): Command {
  return manageCommand('find', 'Search key names and values for a string, ignoring case.')
    .argument('<text>', 'Text to find, such as 10.0.0.9')
    .argument('[path]', 'Search only below this path', '/')
    .sessionAction(async ({ client, signal, output, show, warn }, text: string, path: string) => {
      const found = new Map<string, string>();
      const hidden = new Set<string>();
      const onHidden = (match: string) => hidden.add(match);
      for await (const [match, value] of client.data.find(text, { path, signal, onHidden }))
        found.set(match, value);
      if (found.size === 0) throw notFound(`found no ${JSON.stringify(text)}`);
      if (output !== 'table') for (const match of hidden) warn(`${printable(match)} is ${HIDDEN}`);
      show(Object.fromEntries(found), {
        table: () => formatTable([...found].map((match) => rowOf(match, hidden))),
        value: () => [...found.keys()].join('\n'),
      });
    });
}

const HIDDEN = 'hidden by the values below it';

/** Formats one match of `find`. A path that ends in `/` is a branch, and has no value. */
function rowOf([path, value]: readonly [path: string, value: string], hidden: ReadonlySet<string>): string[] {
  if (path.endsWith('/')) return [printable(path)];
  return [printable(path), contentText(value), ...(hidden.has(path) ? [`(${HIDDEN})`] : [])];
}
