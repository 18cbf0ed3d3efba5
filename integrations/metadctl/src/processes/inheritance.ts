import { lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { constants } from 'node:os';
import { unlessFailed } from '@metad/cluster-api/internal';
import { signalsInMask } from './descendants.ts';
import type { Launch } from './libc.ts';

// Reconstructs what the caller gave to metadctl, before the launcher and Node.js changed it.

/** Node.js resets the ignored signals when it starts, so the launcher saves their mask in this variable. */
const IGNORED_SIGNALS = 'METADCTL_IGNORED_SIGNALS';

let descriptors: readonly number[] = [];

/**
 * Must run before this process opens a file, a socket or a standard stream. Node.js has already opened its event
 * descriptors, and pipes of which it holds both ends. A caller that passes both ends, as `make` does, holds them too.
 */
export function noteInheritedDescriptors(): void {
  const open = openFiles(process.pid);
  // The mode of the link tells the two ends of a pipe apart.
  const endsOf = (pipe: string) =>
    new Set(
      [...open.keys()]
        .filter((fd) => open.get(fd) === pipe)
        .map((fd) => lstatSync(`/proc/self/fd/${fd}`).mode),
    );
  const ofParent = new Set(openFiles(process.ppid).values());
  const isOfNode = (file: string) =>
    file.startsWith('anon_inode:') ||
    (file.startsWith('pipe:') && endsOf(file).size > 1 && !ofParent.has(file));
  descriptors = [...open].filter(([fd, file]) => fd > 2 && !isOfNode(file)).map(([fd]) => fd);
}

export function inheritedDescriptors(): readonly number[] {
  return descriptors;
}

function openFiles(pid: number): ReadonlyMap<number, string> {
  const files = new Map<number, string>();
  for (const name of unlessFailed(() => readdirSync(`/proc/${pid}/fd`)) ?? []) {
    const file = unlessFailed(() => readlinkSync(`/proc/${pid}/fd/${name}`));
    if (typeof file === 'string') files.set(Number(name), file);
  }
  return files;
}

/** Whether the caller started metadctl with this signal ignored, as `nohup` does. */
export function isIgnored(signal: NodeJS.Signals): boolean {
  return ignoredSignals().includes(constants.signals[signal]);
}

function ignoredSignals(): number[] {
  return signalsInMask(process.env[IGNORED_SIGNALS] ?? '');
}

/** Returns the launch of a command that the user has typed, with additional environment variables. */
export function launchOf(command: readonly string[], variables: Readonly<Record<string, string>>): Launch {
  const replaced = [IGNORED_SIGNALS, ...Object.keys(variables)];
  const kept = ownList('environ').filter((entry) => !replaced.some((name) => entry.startsWith(`${name}=`)));
  const added = Object.entries(variables).map(([name, value]) => bytesOf(`${name}=${value}`));
  return {
    argv: typedBytes(command),
    env: [...kept.flatMap(withoutOwnLibraries), ...added],
    descriptors,
    ignoredSignals: ignoredSignals(),
  };
}

/** Node.js has replaced the invalid UTF-8 in its arguments, so each word is looked up in the original command line. */
function typedBytes(command: readonly string[]): string[] {
  const typed = ownList('cmdline');
  const originalOf = (word: string) => {
    const at = typed.findLastIndex((bytes) => Buffer.from(bytes, 'latin1').toString() === word);
    return (at === -1 ? undefined : typed.splice(at)[0]) ?? bytesOf(word);
  };
  return command.toReversed().map(originalOf).toReversed();
}

/** The launcher of a release appends the folder of its Node.js to the library path. */
function withoutOwnLibraries(entry: string): string[] {
  const [, before, last] = /^LD_LIBRARY_PATH=(?:(.*):)?(.*\/\.\.\/lib)$/s.exec(entry) ?? [];
  if (last === undefined) return [entry];
  if (unlessFailed(() => realpathSync(Buffer.from(`${last}/node`, 'latin1'))) !== process.execPath)
    return [entry];
  return before === undefined ? [] : [`LD_LIBRARY_PATH=${before}`];
}

/** These files have the original bytes, and do not show later changes of `process.env`. */
function ownList(name: 'cmdline' | 'environ'): string[] {
  return readFileSync(`/proc/self/${name}`, 'latin1').split('\0').slice(0, -1);
}

function bytesOf(text: string): string {
  return Buffer.from(text).toString('latin1');
}
