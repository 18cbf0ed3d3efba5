import { setTimeout as sleep } from 'node:timers/promises';
import type { SoakSite } from './site.ts';
import { type Trend, trendOf } from './trend.ts';

/** The size that docs/operations/sizing.md recommends for 1,000 hosts. */
export const RECOMMENDED_MIB = 512;

/** Hosts are launched in bursts of this size, as by an autoscaler. */
const BURST = 30;
const SAMPLES = 240;
const SECOND_MS = 1000;
const VM_LIFE_MS = 5000;

export interface SoakOptions {
  readonly seconds: number;
  /** The target for new hosts per second. */
  readonly rate: number;
  readonly liveHosts: number;
  readonly onSample?: (figures: Readonly<Record<string, number>>, hosts: number) => void;
}

export interface SoakResult {
  readonly hosts: number;
  readonly vms: number;
  readonly trends: readonly Trend[];
  /** How often each error occurred. */
  readonly errors: ReadonlyMap<string, number>;
}

/** Runs the load, and then removes all hosts that it has churned. */
export async function soak(
  site: SoakSite,
  { seconds, rate, liveHosts, onSample }: SoakOptions,
): Promise<SoakResult> {
  const { churn } = site;
  const errors = new Map<string, number>();
  const noteError = (error: unknown): void => void errors.set(`${error}`, (errors.get(`${error}`) ?? 0) + 1);
  const samples: Record<string, number>[] = [];
  const removals: (() => Promise<void>)[] = [];
  let [hosts, vms, release] = [0, 0, 0];

  const publish = () => churn.write(0, 'PUT', '/v1/data/shared/release', String(++release));
  const replaceHost = async (): Promise<void> => {
    const n = ++hosts;
    if (n > liveHosts) await removals.shift()?.();
    removals.push(await churn.launch(n));
  };
  const runVm = async (): Promise<void> => {
    await site.startVm(++vms);
    for (const vm of [0, vms]) await site.untilApplied(vm, release);
    await site.removeVm(vms);
  };
  const sample = async (): Promise<void> => {
    const figures = await site.sample();
    samples.push(figures);
    onSample?.(figures, hosts);
  };

  await publish();
  await site.startVm(0);
  const end = performance.now() + seconds * SECOND_MS;
  const repeat = async (intervalMs: number, step: () => Promise<unknown>): Promise<void> => {
    while (performance.now() < end) await Promise.all([step().catch(noteError), sleep(intervalMs)]);
  };
  await Promise.all([
    repeat((BURST / rate) * SECOND_MS, () =>
      Promise.all(Array.from({ length: BURST }, () => replaceHost().catch(noteError))),
    ),
    repeat(SECOND_MS, publish),
    repeat(VM_LIFE_MS, runVm),
    repeat(Math.max(1, seconds / SAMPLES) * SECOND_MS, sample),
    ...site.nodes.ids.map((id) => repeat(SECOND_MS, churn.changeFeed(id))),
  ]);
  while (removals.length > 0)
    await Promise.all(removals.splice(0, BURST).map((remove) => remove().catch(noteError)));
  const trends = Object.keys(samples[0] ?? {}).map((name) =>
    trendOf(
      name,
      samples.map((one) => one[name] ?? Number.NaN),
    ),
  );
  return { hosts, vms, trends, errors };
}
