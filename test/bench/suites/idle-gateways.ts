import { mkdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { writeManageCertificate } from '../../e2e/security/test-gateway.ts';
import { addGateways, buildFleet, GuestFleet } from '../../harness/guest-fleet.ts';
import { until } from '../cells.mjs';
import { metricsOf, startCluster } from '../cluster.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { cpuSeconds } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import type { Cluster } from './gateways.ts';

const GATEWAYS = 1000;
const NICS = 100;
/** Each gateway tests a new connection in this time. */
const WINDOW_MS = 45_000;

/** Measures what gateways cost while nothing changes. */
export async function measureIdleGateways({ dir, scale }: SuiteOptions): Promise<void> {
  const count = Math.ceil(GATEWAYS * scale);
  mkdirSync(dir, { recursive: true });
  const { flags, ca } = await writeManageCertificate(dir);
  const { nodes } = (await startCluster(dir, { flags })) as unknown as Cluster;
  const [first] = nodes;
  const coresOfNodes = async (): Promise<string[]> => {
    const used = (): number[] => nodes.map(({ child }) => cpuSeconds({ pid: child.pid }));
    const [before, ms] = [used(), WINDOW_MS * Math.min(scale, 1)];
    await sleep(ms);
    return used().map((seconds, i) => digits(((seconds - (before[i] ?? 0)) * 1000) / ms, 3));
  };
  await until(async () => /^metad_feature_level [6-9]/m.test(await metricsOf(first)), { what: 'level 6' });
  const keys = await addGateways(first.manage, count);
  using fleet = new GuestFleet(await buildFleet(), { nodes, keys, ca: readFileSync(ca, 'utf8'), guests: 0 });
  await fleet.runVms(NICS);
  const isCalm = async () => (await fleet.report()).states.current === count * nodes.length;
  await until(isCalm, { what: 'current nodes', everyMs: 1000, limitMs: 300_000 });
  printTable(
    [`${count} idle gateways with ${NICS} NICs, cores`, ...nodes.map((_, i) => `node ${i + 1}`)],
    [
      ['after their start', ...(await coresOfNodes())],
      ['from then on', ...(await coresOfNodes())],
    ],
  );
}
