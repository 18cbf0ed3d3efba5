import { join } from 'node:path';
import type { ServerName } from '../app-cluster/servers.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { measureAgents, measureBurst, measureWakes, type Result, type Run } from '../overload/cases.ts';
import { measureConnections, measureReaders, measureScans, measureUndos } from '../overload/crowds.ts';
import type { Latency } from '../programs/bystander.ts';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';
import { COMPARED_RELEASE } from './last-release.ts';

export const OVERLOAD_SERVERS: readonly ServerName[] = ['metad', COMPARED_RELEASE];

const CASES: Readonly<Record<string, (run: Run) => Promise<Result>>> = {
  'burst-1x': (run) => measureBurst(run, 1),
  'burst-2x': (run) => measureBurst(run, 2),
  'burst-10x': (run) => measureBurst(run, 10),
  'wakes-shared': (run) => measureWakes(run, { isShared: true }),
  'wakes-distinct': (run) => measureWakes(run, { isShared: false }),
  'crowd-connections': measureConnections,
  'crowd-readers': measureReaders,
  'crowd-scans': measureScans,
  'crowd-undos': measureUndos,
};

interface Options extends SuiteOptions {
  readonly servers?: readonly ServerName[];
}

/** Measures how much useful work an overloaded node does, and how long a bystander waits meanwhile. */
export async function measureOverload(options: Options): Promise<void> {
  const { dir, only, servers = ['metad'] } = options;
  // The agents need gigabytes of memory, so they run only on request.
  const cases = selected(only === undefined ? CASES : { ...CASES, agents: measureAgents }, only);
  const results: (Result & { readonly names: string[] })[] = [];
  for (const [title, measure] of cases)
    for (const server of new Set(servers))
      results.push({
        names: [title, server],
        ...(await measure({ ...options, dir: join(dir, title, server), server })),
      });
  for (const [columns, rows] of Map.groupBy(results, ({ figures }) => Object.keys(figures).join('|')))
    printTable(
      ['case', 'server', ...columns.split('|')],
      rows.map(({ names, figures }) => [...names, ...Object.values(figures)]),
    );
  const cellsOf = ({ p50Ms, p99Ms }: Latency): string[] => [digits(p50Ms, 1), digits(p99Ms, 1)];
  for (const [kind, title] of [
    ['boot', "the bystander's boot file"],
    ['current', "the bystander's /current"],
  ] as const)
    printTable(
      [title, 'server', 'idle p50 ms', 'idle p99 ms', 'p50 ms', 'p99 ms', 'failed'],
      results.map(({ names, idle, loaded }) => [
        ...names,
        ...cellsOf(idle[kind]),
        ...cellsOf(loaded[kind]),
        String(idle[kind].failed + loaded[kind].failed),
      ]),
    );
}
