import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { METADCTL } from '../../harness/script-process.ts';
import { median } from '../cells.mjs';
import { digits, printRatios, printTable } from '../report.mjs';
import { addressOf, type measureOperator, nameOf, startFleet } from './operator.ts';

const SIZES = [10_000, 100_000] as const;
const COLUMNS = ['zone', 'role', 'rack', 'owner', 'image'];
/** Makes metadctl print its largest resident size, in KiB. */
const REPORT_MEMORY =
  'data:text/javascript,process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';

interface Run {
  readonly seconds: number;
  readonly memoryMib: number;
}

/** Applies a table of new hosts to an empty single node, and then the same table again. */
export async function measureApply({
  dir,
  passes,
  scale,
}: Parameters<typeof measureOperator>[0]): Promise<void> {
  mkdirSync(dir, { recursive: true });
  console.log(
    `Each host has an address and ${COLUMNS.length} values. The time includes the start of metadctl.\n`,
  );
  const rows: { hosts: number; first: number; second: number; memoryMib: number }[] = [];
  for (const hosts of SIZES.map((size) => Math.ceil(size * scale))) {
    const file = join(dir, `${hosts}.csv`);
    writeFileSync(file, tableOf(hosts));
    const [first, second]: [Run[], Run[]] = [[], []];
    for (let pass = 0; pass < passes; pass += 1) {
      const { endpoint, stop } = await startFleet(join(dir, `${hosts}-${pass}`), 0);
      first.push(await apply(file, endpoint, 'Done'));
      second.push(await apply(file, endpoint, 'Nothing to change'));
      await stop();
    }
    const secondsOf = (runs: readonly Run[]): number => median(runs.map(({ seconds }) => seconds));
    const memoryMib = Math.max(...[...first, ...second].map((run) => run.memoryMib));
    rows.push({ hosts, first: secondsOf(first), second: secondsOf(second), memoryMib });
  }
  printTable(
    ['apply of a table', 'first run, s', 'second run, s', 'metadctl at most, MiB'],
    rows.map((row) => [
      `${row.hosts} hosts`,
      digits(row.first, 1),
      digits(row.second, 1),
      digits(row.memoryMib, 0),
    ]),
  );
  const [small, large] = rows;
  printRatios([{ name: 'time for ten times the hosts', ratio: (large?.first ?? 0) / (small?.first ?? 0) }]);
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

async function apply(file: string, endpoint: string, expected: string): Promise<Run> {
  const start = performance.now();
  const args = ['--import', REPORT_MEMORY, METADCTL, 'apply', file, '--yes', '--endpoints', endpoint];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  if (!stdout.includes(expected)) throw new Error(`apply did not print "${expected}": ${stdout}`);
  return { seconds: (performance.now() - start) / 1000, memoryMib: Number(stderr) / 1024 };
}
