import { join } from 'node:path';
import { type Case, measureRuns, type Result } from '../app-cluster/measurements.ts';
import { EVENT_STREAM } from '../app-cluster/members.ts';
import { median } from '../cells.mjs';
import { CpuClock } from '../cpu-clock.ts';
import { ask, type SuiteOptions, startBare, untilIdle } from '../fleet/comparison.ts';
import { FleetNode, SELF_AS_JSON, type Server } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const HOSTS_PER_PASS = 15_000;
const MEMBERS = 1000;

/** Each case does the work of the previous one, and the work in its name. */
const WAKE_STAGES: Readonly<Record<string, Case>> = {
  'wake a stream, and send a shared patch': { usesPatches: true, accept: EVENT_STREAM },
  '+ the next request of a long poll': { usesPatches: true },
  '+ write, read and render its own patch': { usesPatches: true, change: 'own' },
};

/** Measures requests that each do one stage more than the previous one, so that the difference is the cost of that stage. */
export async function measureReadStages(options: SuiteOptions): Promise<void> {
  const firstRead = await measureFirstRead(options);
  const floor = firstRead[0]?.[1] ?? 0;
  printStages('stages of a first read', firstRead, floor);
  const count = Math.max(Math.ceil(MEMBERS * options.scale), 5);
  const stages: [string, number][] = [];
  for (const [stage, workload] of Object.entries(WAKE_STAGES)) {
    const dir = join(options.dir, `wake-${stages.length}`);
    const [{ cpuMs, firstFailure }] = (await measureRuns([
      { ...options, dir, name: 'metad', workload, count },
    ])) as [Result];
    if (firstFailure !== null) console.log(`first failure of "${stage}": ${firstFailure}\n`);
    stages.push([stage, (1000 * cpuMs) / count]);
  }
  printStages('stages of a wake-up', stages, floor);
}

async function measureFirstRead({ dir, passes, scale }: SuiteOptions): Promise<[string, number][]> {
  const count = Math.ceil(HOSTS_PER_PASS * scale);
  const node = await FleetNode.start(dir);
  await node.register({ from: 0, count: 3 * count * (passes + 1) });
  const bare = await startBare(node, { from: 0, count }, SELF_AS_JSON);
  await untilIdle([node]);
  const costOf = async (server: Server, block: number, path = '/self', connection?: 'new') => {
    const clock = new CpuClock(server.child);
    const before = clock.ms();
    const question = {
      type: 'read',
      path,
      accept: 'application/json',
      ...(connection && { connection }),
    } as const;
    const { firstFailure } = await ask(server, {
      hosts: { from: block * count, count },
      question,
      seconds: null,
    });
    if (firstFailure !== null) console.log(`first failure of ${path}: ${firstFailure}\n`);
    return (1000 * (clock.ms() - before)) / count;
  };
  const measurePass = async (block: number) => {
    const own = await costOf(node, block);
    // A response is cached at its second request.
    await costOf(node, block);
    return {
      'node:http': await costOf(bare, block),
      '+ admission, cache hit, request log, metrics': await costOf(node, block),
      '+ rules, mapping, client record, entry in the log': await costOf(node, block + 1, '/self/cluster'),
      '+ read, verify and render 12 values': own,
      '+ a new connection': await costOf(node, block + 2, '/self', 'new'),
    };
  };
  const warmUp = await measurePass(0);
  const results: Record<string, number>[] = [];
  for (let pass = 1; pass <= passes; pass += 1) results.push(await measurePass(3 * pass));
  for (const { child } of [node, bare]) await end(child, 'SIGKILL');
  return Object.keys(warmUp).map((stage) => [stage, median(results.map((result) => result[stage]))]);
}

/** `floor` is the cost of one request and its response in a bare `node:http` server. */
function printStages(title: string, stages: readonly (readonly [string, number])[], floor: number): void {
  printTable(
    [title, 'CPU µs', 'so far', 'times node:http'],
    stages.map(([stage, total], i) => [
      stage,
      digits(total - (stages[i - 1]?.[1] ?? 0), 1),
      digits(total, 1),
      digits(total / floor, 1),
    ]),
  );
}
