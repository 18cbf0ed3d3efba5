import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { median } from '../cells.mjs';
import { cpuSeconds } from '../processes.mjs';
import { digits, printRatios, printTable } from '../report.mjs';
import { COMPARED_RELEASE } from './last-release.ts';
import { addressOf, type Fleet, type measureOperator, nameOf, startFleet } from './operator.ts';

const SIZES = [10_000, 100_000] as const;
const COLUMNS = ['zone', 'role', 'rack', 'owner', 'image'];
/** What each run must print. */
const RUNS = { first: 'Done', second: 'Nothing to change' };
/** Makes metadctl print what it has used, as its last line. */
const REPORT_USAGE = `data:text/javascript,${encodeURIComponent(
  'process.on("exit",()=>console.error(JSON.stringify(process.resourceUsage())))',
)}`;

interface Build {
  readonly name: string;
  /** Starts the node of the previous release. */
  readonly script?: string;
  readonly metadctl: readonly [program: string, script: string];
}

interface Costs {
  readonly seconds: number;
  readonly nodeCpu: number;
  readonly metadctlCpu: number;
  readonly memoryMib: number;
}

/** Applies a table of new hosts to an empty single node, and then the same table again. Compares with the previous release. */
export async function measureApply({
  dir,
  passes,
  scale,
}: Parameters<typeof measureOperator>[0]): Promise<void> {
  mkdirSync(dir, { recursive: true });
  const builds = findBuilds();
  console.log(
    `Each host has an address and ${COLUMNS.length} values. The time includes the start of metadctl.\n`,
  );
  const rows: string[][] = [];
  const ratios: { name: string; ratio: number }[] = [];
  for (const hosts of SIZES.map((size) => Math.ceil(size * scale))) {
    const file = join(dir, `${hosts}.csv`);
    writeFileSync(file, tableOf(hosts));
    const measured: (Costs & { readonly build: Build; readonly run: string })[] = [];
    for (let pass = 0; pass < passes; pass += 1)
      for (const build of builds) {
        const fleet = await startFleet(join(dir, `${hosts}-${pass}-${build.name}`), 0, build.script);
        for (const [run, expected] of Object.entries(RUNS))
          measured.push({ build, run, ...(await apply(file, build, fleet, expected)) });
        await fleet.stop();
      }
    for (const run of Object.keys(RUNS)) {
      const name = `${hosts} hosts, ${run} run`;
      const [own, earlier] = builds.map((build) => {
        const costs = medianOf(measured.filter((one) => one.build === build && one.run === run));
        const times = [costs.seconds, costs.nodeCpu, costs.metadctlCpu].map((one) => digits(one, 1));
        rows.push([`${name}, ${build.name}`, ...times, digits(costs.memoryMib, 0)]);
        return { seconds: costs.seconds, cpu: costs.nodeCpu + costs.metadctlCpu };
      });
      if (own === undefined || earlier === undefined) continue;
      ratios.push(
        { name: `${name}: time / that of ${COMPARED_RELEASE}`, ratio: own.seconds / earlier.seconds },
        { name: `${name}: CPU / that of ${COMPARED_RELEASE}`, ratio: own.cpu / earlier.cpu },
      );
    }
  }
  printTable(['apply of a table', 'time, s', 'CPU of the node, s', 'of metadctl, s', 'metadctl, MiB'], rows);
  printRatios(ratios);
}

function findBuilds(): Build[] {
  const own: Build = { name: 'this build', metadctl: [process.execPath, METADCTL] };
  const obstacle = whyNoPreviousRelease();
  if (obstacle !== null) {
    console.log(`No comparison with ${COMPARED_RELEASE}: ${obstacle}.`);
    return [own];
  }
  const { metad: script, metadctl } = buildPreviousRelease();
  return [own, { name: COMPARED_RELEASE, script, metadctl: ['sh', metadctl] }];
}

function medianOf(runs: readonly Costs[]): Costs {
  const of = (cost: keyof Costs): number => median(runs.map((run) => run[cost]));
  return {
    seconds: of('seconds'),
    nodeCpu: of('nodeCpu'),
    metadctlCpu: of('metadctlCpu'),
    memoryMib: of('memoryMib'),
  };
}

function tableOf(hosts: number): string {
  const rowOf = (host: number) => [
    nameOf(host),
    addressOf(host),
    ...COLUMNS.map((key) => `${key}-${host % 97}`),
  ];
  return [['name', 'address', ...COLUMNS], ...Array.from({ length: hosts }, (_, host) => rowOf(host))].join(
    '\n',
  );
}

async function apply(file: string, { metadctl }: Build, fleet: Fleet, expected: string): Promise<Costs> {
  const [program, script] = metadctl;
  const args = [script, 'apply', file, '--yes', '--endpoints', fleet.endpoint];
  const env = { ...process.env, NODE_OPTIONS: `--import ${REPORT_USAGE}` };
  const [start, used] = [performance.now(), cpuSeconds(fleet)];
  const { stdout, stderr } = await promisify(execFile)(program, args, { env });
  if (!stdout.includes(expected)) throw new Error(`apply did not print "${expected}": ${stdout}`);
  const usage: NodeJS.ResourceUsage = JSON.parse(stderr.trim().split('\n').at(-1) ?? '');
  return {
    seconds: (performance.now() - start) / 1000,
    nodeCpu: cpuSeconds(fleet) - used,
    metadctlCpu: (usage.userCPUTime + usage.systemCPUTime) / 1e6,
    memoryMib: usage.maxRSS / 1024,
  };
}
