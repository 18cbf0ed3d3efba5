import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median, until } from '../cells.mjs';
import { statusOf } from '../cluster.mjs';
import { residentBytes } from '../processes.mjs';
import { digits, printRatios, printTable } from '../report.mjs';
import { addressOf, type Fleet, metadctl, nameOf, startFleet, timeOf } from './operator.ts';

const HOSTS = 100_000;
const MIB = 1024 ** 2;
const MEMORY_SAMPLE_MS = 10;

interface Options {
  readonly dir: string;
  readonly passes: number;
  readonly scale: number;
}

/** Measures a comparison of the rows on a single node: its time, its memory, and its effect on reads and writes. */
export async function measureComparisons({ dir, passes, scale }: Options): Promise<void> {
  mkdirSync(dir, { recursive: true });
  const fleet = await startFleet(join(dir, 'node'), Math.ceil(HOSTS * scale));
  // A node compares by itself soon after its start. That must not fall into a measurement.
  await until(async () => (await metricOf(fleet, 'metad_comparison_timestamp_seconds')) > 0, {
    what: 'the first comparison',
    everyMs: 200,
  });
  const runs: Awaited<ReturnType<typeof measurePass>>[] = [];
  for (let pass = 0; pass < passes; pass += 1) runs.push(await measurePass(fleet));
  await fleet.stop();

  const of = (figure: (run: (typeof runs)[number]) => number): number => median(runs.map(figure));
  const [comparisonMs, backupMs] = [of((run) => run.comparisonMs), of((run) => run.backupMs)];
  const extraMib = Math.max(...runs.map((run) => run.extraBytes)) / MIB;
  printTable(
    [`time and memory, ${fleet.hosts} hosts`, 'ms', 'more memory, MiB'],
    [
      ['POST /compare', digits(comparisonMs, 0), digits(extraMib, 0)],
      ['GET /backup, without its comparison', digits(backupMs, 0), '-'],
    ],
  );
  const names = ['reads', 'readsDuringFind', 'writes', 'writesAlone'] as const;
  const titles = {
    reads: "a guest's read, during a comparison",
    readsDuringFind: "a guest's read, during find",
    writes: 'a write, during a comparison',
    writesAlone: 'a write, alone',
  };
  const latency = (name: (typeof names)[number], share: number): number =>
    of(({ [name]: times }) => times[Math.ceil(share * times.length) - 1] ?? 0);
  printTable(
    ['latency, ms', 'p50', 'p99', 'max'],
    names.map((name) => [titles[name], ...[0.5, 0.99, 1].map((share) => digits(latency(name, share), 2))]),
  );
  printRatios([
    { name: 'time of a comparison / of a plain backup', ratio: comparisonMs / backupMs },
    { name: "a guest's p99 / during find", ratio: latency('reads', 0.99) / latency('readsDuringFind', 0.99) },
    { name: 'longest write / without a comparison', ratio: latency('writes', 1) / latency('writesAlone', 1) },
  ]);
}

async function measurePass(fleet: Fleet) {
  const before = residentBytes(fleet);
  let peak = before;
  const sampling = setInterval(() => {
    peak = Math.max(peak, residentBytes(fleet));
  }, MEMORY_SAMPLE_MS);
  const comparisonMs = await timeOf(() => compare(fleet)).finally(() => clearInterval(sampling));

  // The node compares before each backup. The rest is the checked copy and the download.
  const totalMs = await timeOf(() => download(fleet));
  const backupMs = totalMs - 1000 * (await metricOf(fleet, 'metad_comparison_duration_seconds'));

  const read = async (): Promise<void> => {
    const status = await statusOf(`http://127.0.0.1:${fleet.metadata}/self`, {
      'X-Forwarded-For': addressOf(0),
    });
    if (status !== 200) throw new Error(`the guest got the status ${status}`);
  };
  const write = () => fleet.client.data.merge('/bench', String(performance.now()));
  await Promise.all([read(), write()]);
  return {
    comparisonMs,
    backupMs,
    extraBytes: peak - before,
    reads: await latenciesDuring(compare(fleet), read),
    readsDuringFind: await latenciesDuring(metadctl(`find value-7.of.${nameOf(0)}`, fleet), read),
    writes: await latenciesDuring(compare(fleet), write),
    writesAlone: await latenciesDuring(sleep(comparisonMs), write),
  };
}

/** Repeats a request without a pause until `task` has ended. Returns its times in ascending order. */
async function latenciesDuring(task: Promise<unknown>, request: () => Promise<unknown>): Promise<number[]> {
  const times: number[] = [];
  let isOver = false;
  const repeat = async (): Promise<void> => {
    do times.push(await timeOf(request));
    while (!isOver);
  };
  const ended = task.finally(() => {
    isOver = true;
  });
  await Promise.all([ended, repeat()]);
  return times.sort((a, b) => a - b);
}

async function compare({ cluster }: Fleet): Promise<void> {
  const answer = await fetch(`http://127.0.0.1:${cluster}/compare`, { method: 'POST', body: '{}' });
  const text = await answer.text();
  if (JSON.parse(text).Ok?.result !== 'alone') throw new Error(`POST /compare: ${answer.status} ${text}`);
}

async function download({ cluster }: Fleet): Promise<void> {
  const answer = await fetch(`http://127.0.0.1:${cluster}/backup`);
  if (answer.status !== 200) throw new Error(`GET /backup: ${answer.status} ${await answer.text()}`);
  await answer.body?.pipeTo(new WritableStream());
}

async function metricOf({ endpoint }: Fleet, name: string): Promise<number> {
  const text = await (await fetch(`${endpoint}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
}
