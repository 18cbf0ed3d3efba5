import { join } from 'node:path';
import { type Case, measureRuns, type Result } from '../app-cluster/measurements.ts';
import { EVENT_STREAM } from '../app-cluster/members.ts';
import { defaultServers, type ServerName } from '../app-cluster/servers.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';

export const MAX_MEMBERS = 10_000;
/** Even in a scaled run, some members must have tokens that the others may not read. */
const MIN_SCALED_MEMBERS = 5;

const CASES: Readonly<Record<string, Case>> = {
  json: {},
  text: { accept: 'text/plain' },
  yaml: { accept: 'application/yaml' },
  'one-rule': { rules: 'cluster' },
  root: { rules: 'cluster', path: '/' },
  'private-keys': { rules: 'private' },
  roles: { roles: true, isMetadOnly: true },
  layers: { layers: true, isMetadOnly: true },
  envelope: { query: '&envelope=true', isMetadOnly: true },
  events: { accept: EVENT_STREAM, isMetadOnly: true },
  'patch-streams': { usesPatches: true, accept: EVENT_STREAM },
  'patch-polls': { usesPatches: true },
  'patch-private-streams': { usesPatches: true, accept: EVENT_STREAM, rules: 'private' },
  growth: { grows: true },
};

interface Options extends SuiteOptions {
  readonly members?: readonly number[];
  readonly servers?: readonly ServerName[];
}

/** Measures what a change costs while every member of an application waits for the entries of all members. */
export async function measureAppCluster(options: Options): Promise<void> {
  const { dir, scale, only, members, servers = defaultServers() } = options;
  const scaled = (count: number): number => Math.max(Math.ceil(count * scale), MIN_SCALED_MEMBERS);
  const tables = { 'one change': [] as string[][], 'all joins': [] as string[][] };
  for (const [title, workload] of selected(CASES, only))
    for (const count of new Set(members ?? defaultCountsOf(title, workload).map(scaled))) {
      const names = [...new Set(servers)].filter((name) => runsOn(name, workload));
      const run = { ...options, dir: join(dir, `${title}-${count}`), workload, count };
      const measured = await measureRuns(names.map((name) => ({ ...run, name }))).catch((cause: unknown) => {
        throw new Error(`${title} with ${count} members failed`, { cause });
      });
      const results = new Map(names.map((name, i) => [name, measured[i] as Result]));
      // The original Metad is known to miss changes, so its failures are only counted.
      for (const [name, { firstFailure }] of results)
        if (firstFailure !== null && name !== 'original')
          console.log(`first failure of ${title} with ${count} members on ${name}: ${firstFailure}\n`);
      tables[workload.grows ? 'all joins' : 'one change'].push(...rowsOf(title, count, results));
    }
  const columns = [
    'members',
    'server',
    'CPU ms',
    '/ original',
    '/ floor',
    '/ etcd',
    'last member, ms',
    'sent MB',
    'failed',
    'peak MiB',
  ];
  for (const [title, rows] of Object.entries(tables))
    if (rows.length > 0) printTable([title, ...columns], rows);
}

function defaultCountsOf(title: string, { usesPatches }: Case): number[] {
  if (usesPatches) return [200, 1000, 5000];
  return title === 'json' ? [20, 200, 1000] : [200];
}

function runsOn(name: ServerName, { usesPatches, isMetadOnly }: Case): boolean {
  if (usesPatches) return name === 'metad' || name === 'etcd';
  return name !== 'etcd' && !(name === 'original' && isMetadOnly);
}

function rowsOf(title: string, count: number, results: ReadonlyMap<ServerName, Result>): string[][] {
  return [...results].map(([name, { cpuMs, lastMs, bytes, failed, peakMib }], i) => [
    ...(i === 0 ? [title, String(count)] : ['', '']),
    name,
    digits(cpuMs, 1),
    digits(cpuMs / (results.get('original')?.cpuMs ?? Number.NaN), 3),
    digits(cpuMs / (results.get('floor')?.cpuMs ?? Number.NaN), 2),
    digits(cpuMs / (results.get('etcd')?.cpuMs ?? Number.NaN), 2),
    digits(lastMs, 0),
    digits(bytes / 1e6, 2),
    String(failed),
    digits(peakMib, 0),
  ]);
}
