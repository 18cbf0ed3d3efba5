import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cpuLimit, memoryLimit } from '../../src/process/cgroups.ts';

type Files = Record<string, string>;

const VERSION_1 = '4:memory:/pod/node\n3:cpu,cpuacct:/pod/node\n2:pids:/other\n';
const VERSION_2 = '0::/pod/node\n';

/** Returns the root of a file system with this `/proc/self/cgroup`, and these files in `/sys/fs/cgroup`. */
function machine(cgroup: string, files: Files): string {
  const root = mkdtempSync(join(tmpdir(), 'metad-cgroup-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), `${text}\n`);
  };
  write('proc/self/cgroup', cgroup);
  for (const [name, text] of Object.entries(files)) write(`sys/fs/cgroup/${name}`, text);
  return root;
}

test.for<[string, Files, number]>([
  ['0::/', { 'cpu.max': '25000 100000' }, 0.25],
  [VERSION_2, { 'pod/cpu.max': '50000 100000', 'pod/node/cpu.max': 'max 100000' }, 0.5],
  [VERSION_2, { 'pod/node/cpu.max': 'max 100000' }, Infinity],
  [VERSION_1, { 'cpu/cpu.cfs_quota_us': '150000', 'cpu/cpu.cfs_period_us': '100000' }, 1.5],
  [VERSION_1, { 'cpu/cpu.cfs_quota_us': '-1', 'cpu/cpu.cfs_period_us': '100000' }, Infinity],
  ['', {}, Infinity],
])('reads the CPU limit of %j from %o', ([cgroup, files, cpus]) => {
  expect(cpuLimit(machine(cgroup, files))).toBe(cpus);
});

test.for<[string, Files]>([
  [VERSION_2, { 'pod/memory.max': '5000', 'pod/node/memory.max': 'max' }],
  [VERSION_2, { 'pod/memory.max': '9000', 'pod/node/memory.high': '5000', 'other/memory.max': '1' }],
  [VERSION_1, { 'memory/pod/memory.limit_in_bytes': '5000', 'memory/other/memory.limit_in_bytes': '1' }],
])('the lowest memory limit of %j and its parents applies: %o', ([cgroup, files]) => {
  expect(memoryLimit(machine(cgroup, files))).toBe(5000);
});
