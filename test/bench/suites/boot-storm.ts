import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeManageCertificate } from '../../e2e/security/test-gateway.ts';
import { buildRelease, type Release } from '../../e2e/upgrades/earlier-releases.ts';
import { addGateways, buildFleet, GuestFleet, registerGuests } from '../../harness/guest-fleet.ts';
import { until } from '../cells.mjs';
import { metricsOf, startCluster } from '../cluster.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { cpuSeconds, end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import type { Cluster } from './gateways.ts';
import { COMPARED_RELEASE } from './last-release.ts';

const GUESTS = 10_000;
const GUESTS_PER_GATEWAY = 100;

interface Side extends AsyncDisposable {
  /** Boots all guests. Returns the CPU time of all nodes for each, in ms. */
  boot(): Promise<number>;
}

/** Boots the guests of two clusters at the same time, because a machine's speed varies by more than two releases differ. */
export async function measureBootStorm({ dir, passes, scale }: SuiteOptions): Promise<void> {
  const guests = Math.ceil(GUESTS * scale);
  const rows: string[][] = [];
  for (const [name, gateways] of [
    ['plain port', 0],
    ['gateways', Math.ceil(guests / GUESTS_PER_GATEWAY)],
  ] as const) {
    await using own = await start(join(dir, `own-${gateways}`), { guests, gateways });
    await using earlier = await start(
      join(dir, `earlier-${gateways}`),
      { guests, gateways },
      COMPARED_RELEASE,
    );
    for (let pass = 1; pass <= passes; pass += 1) {
      const [ours, theirs] = await Promise.all([own.boot(), earlier.boot()]);
      rows.push([
        `${name}, storm ${pass}`,
        ...[ours, theirs, ours / theirs].map((value) => digits(value, 2)),
      ]);
    }
  }
  printTable([`${guests} boots, CPU ms of the nodes for each`, 'metad', COMPARED_RELEASE, 'ratio'], rows);
}

async function start(
  dir: string,
  { guests, gateways }: { readonly guests: number; readonly gateways: number },
  release?: Release,
): Promise<Side> {
  mkdirSync(dir, { recursive: true });
  const { flags, ca } = await writeManageCertificate(dir);
  const program = await buildFleet(release);
  const script = release && buildRelease(release);
  const { nodes } = (await startCluster(dir, { flags, script })) as unknown as Cluster;
  await until(async () => /^metad_feature_level [6-9]/m.test(await metricsOf(nodes[0])), { what: 'level 6' });
  await registerGuests(nodes[0].manage, guests);
  const keys = await addGateways(nodes[0].manage, gateways);
  const fleet = new GuestFleet(program, { nodes, keys, guests, ca: readFileSync(ca, 'utf8') });
  const isReady = async () => Object.keys((await fleet.report()).states).every((one) => one === 'current');
  await until(isReady, { what: 'current nodes' });
  const cpu = (): number => nodes.reduce((sum, { child: { pid } }) => sum + cpuSeconds({ pid }), 0);
  return {
    async boot() {
      const before = cpu();
      const { lastError } = await fleet.boot();
      if (lastError !== null) throw new Error(`a boot has failed: ${lastError}`);
      return (1000 * (cpu() - before)) / guests;
    },
    async [Symbol.asyncDispose]() {
      fleet[Symbol.dispose]();
      await Promise.all(nodes.map(({ child }) => end(child, 'SIGKILL')));
    },
  };
}
