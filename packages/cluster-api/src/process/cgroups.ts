import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { unlessFailed } from './unless-failed.ts';

// Node.js reads only the limits of the process's own cgroup. A limit can also be on a parent, such as a systemd slice or
// a pod. `root` is the root of the file system.

/** The memory that this process may use, in bytes. */
export function memoryLimit(root = '/'): number {
  const limits = foldersOf('memory', root).flatMap((folder) =>
    numbersIn(folder, 'memory.max', 'memory.high', 'memory.limit_in_bytes'),
  );
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, ...limits.filter((one) => one > 0));
}

/** The CPU quota of this process, in CPUs. `availableParallelism` can miss it, and has no fractions. */
export function cpuLimit(root = '/'): number {
  const limits = foldersOf('cpu', root).map((folder) => {
    const [quota = 0, period = 0] = numbersIn(folder, 'cpu.max', 'cpu.cfs_quota_us', 'cpu.cfs_period_us');
    return quota > 0 && period > 0 ? quota / period : Infinity;
  });
  return Math.min(...limits);
}

/** The folders of this process's cgroup and its parents. Version 1 of cgroups has a tree for each controller. */
function foldersOf(controller: string, root: string): string[] {
  return [...read(join(root, 'proc/self/cgroup')).matchAll(/^\d+:([^:]*):(.*)$/gm)].flatMap(
    ([, controllers = '', path = '']) => {
      if (controllers !== '' && !controllers.split(',').includes(controller)) return [];
      const tree = join(root, 'sys/fs/cgroup', controllers && controller);
      return path.split('/').map((_, depth, names) => join(tree, ...names.slice(0, depth + 1)));
    },
  );
}

/** The word `max`, which means that there is no limit, becomes NaN. */
function numbersIn(folder: string, ...files: readonly string[]): number[] {
  return files.flatMap((file) => read(join(folder, file)).match(/\S+/g) ?? []).map(Number);
}

/** A file that is missing or forbidden sets no limit. */
function read(file: string): string {
  return unlessFailed(() => readFileSync(file, 'utf8')) ?? '';
}
