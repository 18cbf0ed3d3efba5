import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { residentMib } from '../fleet/servers.ts';
import { digits, printTable } from '../report.mjs';
import { unmeasured } from '../scaling/coverage.ts';
import { membershipChangesOf } from '../scaling/members.ts';
import { type Cost, type Operation, run } from '../scaling/operation.ts';
import { readsOf } from '../scaling/reads.ts';
import { type Site, startSite } from '../scaling/site.ts';
import { replacementsOf, writesOf } from '../scaling/writes.ts';

const FACTOR = 10;
/** Smaller costs are noise, so ratios are calculated from at least these. */
const FLOOR: Cost = { ms: 5, mib: 8 };
/** What remains of the noise of a process's start. */
const COMMAND_FLOOR: Cost = { ms: 20, mib: 8 };

const operationsOf = (site: Site): Operation[] =>
  [readsOf, writesOf, membershipChangesOf, replacementsOf].flatMap((listOf) => listOf(site));

/** Runs each operation on a usual input and on one ten times as large, and lists the operations that it has no input for. */
export async function measureScaling({ dir, scale, passes, only = '' }: SuiteOptions): Promise<void> {
  const [usual, large] = [
    await startSite(join(dir, 'usual'), 1, scale),
    await startSite(join(dir, 'large'), FACTOR, scale),
  ];
  const [operations, onLarge] = [operationsOf(usual), operationsOf(large)];
  const rows: { readonly ratio: number; readonly cells: string[] }[] = [];
  for (const [i, operation] of operations.entries()) {
    const [name] = operation;
    if (!new RegExp(only).test(name)) continue;
    // The machine's speed drifts, so the cost of a command's start is measured next to each command.
    const [fixed, floor] = name.startsWith('metadctl')
      ? [await measure(usual, ['metadctl --version'], passes), COMMAND_FLOOR]
      : [{ ms: 0, mib: 0 }, FLOOR];
    try {
      const costs = [
        await measure(usual, operation, passes),
        await measure(large, onLarge[i] ?? operation, passes),
      ];
      const figures = (['ms', 'mib'] as const).flatMap((unit) => {
        const [a = 0, b = 0] = costs.map((cost) => Math.max(0, cost[unit] - fixed[unit]));
        return [a, b, b / Math.max(a, floor[unit])];
      });
      rows.push({ ratio: figures[2] ?? 0, cells: [name, ...figures.map((one) => digits(one, 1))] });
    } catch (error) {
      console.log(`first failure of ${name}: ${String(error).slice(0, 400)}\n`);
    }
  }
  const cells = rows.sort((a, b) => b.ratio - a.ratio).map((row) => row.cells);
  printTable(['ten times the input', 'CPU ms', 'large', 'ratio', 'MiB', 'large', 'ratio'], cells);
  for (const [reason, names] of unmeasured(operations.map(([name]) => name)))
    console.log(`Not measured, because ${reason}: ${names.join(', ')}\n`);
  for (const { client, manage } of [usual, large]) for (const one of [client, manage]) one.close();
}

/**
 * Returns the median CPU time of the node and the client together. The growth of their resident memory is the largest of all
 * passes, because later passes reuse the memory of the first.
 */
async function measure(site: Site, [name, prepare]: Operation, passes: number): Promise<Cost> {
  const { node, clock } = site;
  const costs: Cost[] = [];
  while (costs.length < passes) {
    await site.nextRun();
    const input = await prepare?.();
    await clock.untilIdle();
    // This resets the peak of the node's resident memory.
    writeFileSync(`/proc/${node.child.pid}/clear_refs`, '5');
    const [ms, mib] = [clock.ms(), residentMib(node).now];
    const client = await run(site, name, input);
    await site.untilDone?.();
    await clock.untilIdle();
    costs.push({
      ms: clock.ms() - ms + client.ms,
      mib: residentMib(node).peak - mib + Math.max(0, client.mib),
    });
  }
  const times = costs.map(({ ms }) => ms).sort((a, b) => a - b);
  return { ms: times[(passes - 1) >> 1] ?? 0, mib: Math.max(...costs.map(({ mib }) => mib)) };
}
