import { setTimeout as sleep } from 'node:timers/promises';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { startSite } from '../fleet/gateway-site.ts';
import { cpuSeconds } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const GATEWAYS = 1000;
const NICS = 100;
/** Each gateway tests a new connection in this time. */
const WINDOW_MS = 45_000;

/** Measures what gateways cost while nothing changes. */
export async function measureIdleGateways({ dir, scale }: SuiteOptions): Promise<void> {
  const count = Math.ceil(GATEWAYS * scale);
  await using site = await startSite(dir, { guests: 0, gateways: count });
  const { nodes } = site;
  const coresOfNodes = async (): Promise<string[]> => {
    const used = (): number[] => nodes.map(({ child }) => cpuSeconds({ pid: child.pid }));
    const [before, ms] = [used(), WINDOW_MS * Math.min(scale, 1)];
    await sleep(ms);
    return used().map((seconds, i) => digits(((seconds - (before[i] ?? 0)) * 1000) / ms, 3));
  };
  using fleet = await site.openFleet();
  await fleet.runVms(NICS);
  printTable(
    [`${count} idle gateways with ${NICS} NICs, cores`, ...nodes.map((_, i) => `node ${i + 1}`)],
    [
      ['after their start', ...(await coresOfNodes())],
      ['from then on', ...(await coresOfNodes())],
    ],
  );
}
