// Runs one route, `metadctl` command or client method against a site.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { METADCTL } from '../../harness/script-process.ts';
import type { Site } from './site.ts';

/**
 * The name is a route (`PORT METHOD PATH`), a command line (`metadctl …`) or a method (`manage.data.get`). The function runs
 * outside the measurement. Its result replaces `{}` in the name. Otherwise, it is a route's body or a method's arguments.
 */
export type Operation = readonly [name: string, prepare?: (() => unknown) | undefined];

export interface Cost {
  readonly ms: number;
  readonly mib: number;
}

const REPORT_USAGE = `data:text/javascript,process.on('exit',()=>console.error('\\n'+JSON.stringify(process.resourceUsage())))`;

/** Appends each of the space-separated `ends` to `start`. */
export const each = (start: string, ends: string, prepare?: () => unknown): Operation[] =>
  ends.split(' ').map((end) => [start + end, prepare]);

export const commands = (lines: readonly string[], prepare?: () => unknown): Operation[] =>
  lines.map((line) => [`metadctl ${line}`, prepare]);

export const calling = (names: string, ...args: unknown[]): Operation[] => each('manage.', names, () => args);

/** Prepares the state, and then returns a fixed input. */
export const after = (prepare: () => unknown, input?: unknown) => async (): Promise<unknown> => {
  await prepare();
  return input;
};

/** Returns the client's cost. For a command, it includes the start of the process. */
export async function run(site: Site, name: string, input?: unknown): Promise<Cost> {
  const line = name.replace('{}', () => String(input));
  const [first = '', ...words] = line.split(' ');
  if (first === 'metadctl') return metadctl(site, words);
  const [cpu, bytes] = [process.cpuUsage(), process.memoryUsage.rss()];
  if (words.length === 0) await call(site, name, (input ?? []) as unknown[]);
  else await site.request(line, line === name ? input : undefined);
  const { user, system } = process.cpuUsage(cpu);
  return { ms: (user + system) / 1000, mib: (process.memoryUsage.rss() - bytes) / 2 ** 20 };
}

/** An iterator is read to its end. A watch is read once, and `follow` until the end of the long history. */
async function call(site: Site, name: string, args: readonly unknown[]): Promise<void> {
  const names = name.split('.');
  const method = names.pop() ?? '';
  const result = await names.reduce((owner, one) => owner[one], Object(site))[method](...args);
  let left = { watch: 1, follow: site.size('versions') }[method] ?? Infinity;
  if (Symbol.asyncIterator in Object(result)) for await (const _ of result) if (--left === 0) break;
  if (method === 'acquire') await result.release();
}

/** `watch` is interrupted after its first output. */
async function metadctl({ dir, connection }: Site, words: readonly string[]): Promise<Cost> {
  const child = spawn(process.execPath, ['--import', REPORT_USAGE, METADCTL, ...words], {
    cwd: dir,
    env: {
      ...connection,
      HOME: dir,
      PATH: process.env.PATH,
      EDITOR: `sed -i s/value-1/edited-1/`,
      METADCTL_CONFIG: join(dir, 'contexts.yaml'),
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  if (words[0] === 'watch') child.stdout.once('data', () => child.kill('SIGINT'));
  child.stdout.resume();
  const [errors, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  if (code !== 0 && !child.killed) throw new Error(errors);
  const usage: NodeJS.ResourceUsage = JSON.parse(errors.trimEnd().split('\n').at(-1) ?? '');
  return { ms: (usage.userCPUTime + usage.systemCPUTime) / 1000, mib: usage.maxRSS / 1024 };
}
