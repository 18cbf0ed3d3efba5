import { CommandError } from '../framework/command-error.ts';
import { type Downloader, unexpected } from './http-client.ts';
import type { ImportBuffer } from './import-buffer.ts';

/**
 * Reads the manage port of the original Metad, the Go program that metad replaces. Its mappings and rules are imported
 * into `network`.
 */
export async function readMetad(download: Downloader, buffer: ImportBuffer, network: string): Promise<void> {
  const read = async (tree: string): Promise<object> => {
    const document = await download(`/v1/${tree}`);
    if (document instanceof Object && !Array.isArray(document)) return document;
    throw unexpected(`/v1/${tree}`, 'an object');
  };
  const [data, mappings, rules] = [await read('data'), await read('mapping'), await read('rule')];
  for (const [path, value] of leavesIn(data)) buffer.addValue(path, value);
  for (const [path, target] of leavesIn(mappings)) buffer.addTarget(network, path, target);
  for (const [address, list] of Object.entries(rules)) buffer.addRules(network, address, list);
  if (Object.keys(rules).length > 0)
    buffer.note(
      'the manage port of the original Metad does not show rules with mode -1 (which forbid a path unless it has rules below it), so they are not imported; if you have such rules, use metadctl import etcd',
    );
}

/**
 * Yields the values of a tree. It avoids recursion, because the source could nest deeply enough to overflow the stack.
 */
function* leavesIn(tree: object): Iterable<readonly [path: string, value: string]> {
  const queue: [path: string, part: unknown][] = [['', tree]];
  for (const [path, part] of queue) {
    if (typeof part === 'string') yield [path, part];
    else if (part instanceof Object && !Array.isArray(part))
      for (const [name, child] of Object.entries(part)) queue.push([`${path}/${name}`, child]);
    else
      throw new CommandError(
        `the original Metad stores only strings, but ${path} is not a string; to copy from another cluster of this metad, use metadctl export`,
      );
  }
}
