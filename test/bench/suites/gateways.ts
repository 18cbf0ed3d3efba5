import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { type Site, type SiteOptions, startSite } from '../fleet/gateway-site.ts';
import { type Figures, printFigures, WaitingFleet } from '../fleet/waiting-fleet.ts';
import { heldBytes } from '../processes.mjs';
import { printRatios } from '../report.mjs';

const GUESTS = 10_000;

type Variants = Readonly<Record<string, Omit<SiteOptions, 'guests'>>>;

const ROWS = {
  boot: 'a boot, CPU ms of the nodes',
  reboot: 'a reboot, CPU ms of the nodes',
  open: 'opening a long poll, CPU ms',
  memory: 'a long poll, KiB',
  wakeCpu: 'waking one and its next poll, CPU ms',
};

/** Measures the same simple guests behind gateways and on the metadata port, while nodes fail. */
export async function measureGateways(options: SuiteOptions): Promise<void> {
  const [plain, own] = await compare(options, GUESTS, { 'plain port': { gateways: 0 }, gateways: {} });
  printRatios(
    Object.values(ROWS).map((row) => ({
      name: `${row}: gateways / plain port`,
      ratio: (own?.get(row) ?? 0) / (plain?.get(row) || 1),
    })),
  );
}

async function compare(
  { dir, passes, scale }: SuiteOptions,
  count: number,
  variants: Variants,
): Promise<Figures[]> {
  const [guests, columns] = [Math.ceil(count * scale), new Map<string, Figures>()];
  for (const [name, variant] of Object.entries(variants))
    columns.set(name, await measure(join(dir, `${columns.size}`), { guests, ...variant }, passes));
  printFigures(`${guests} waiting guests`, columns);
  return [...columns.values()];
}

async function measure(dir: string, variant: SiteOptions, passes: number): Promise<Figures> {
  const { guests } = variant;
  await using site = await startSite(dir, variant);
  // Without the garbage of the registrations.
  await site.restart();
  using fleet = await site.openFleet();
  const waiting = new WaitingFleet(site, fleet, guests);
  const { figures } = waiting;
  const boot = async (): Promise<number> => (await site.cpuOf(() => fleet.boot())) / guests;
  // The first boot fills the nodes' caches, so it can't be repeated.
  const [began, reboots] = [performance.now(), [] as number[]];
  figures.set(ROWS.boot, await boot()).set('all boot, s', (performance.now() - began) / 1000);
  while (reboots.length < passes) reboots.push(await boot());
  figures.set(ROWS.reboot, median(reboots));
  const before = await residentBytes(site);
  figures.set(ROWS.open, (await site.cpuOf(() => fleet.wait().then(() => waiting.untilWaiting()))) / guests);
  figures.set(ROWS.memory, ((await residentBytes(site)) - before) / 1024 / guests);
  const { seconds, cpuMs } = await waiting.measureWakes(passes);
  figures.set('one write wakes all, s', seconds).set(ROWS.wakeCpu, cpuMs);
  await waiting.crash('a follower');
  await waiting.crash('the leader');
  // On the plain port, a guest notices a hang only at its own time limit.
  if (variant.gateways !== 0) await waiting.hangLeader();
  await waiting.restartInTurns();
  await waiting.restartAll();
  return figures;
}

async function residentBytes({ nodes }: Site): Promise<number> {
  await sleep(1000);
  const all = await Promise.all(nodes.map(({ child }) => heldBytes(child)));
  return all.reduce((total, { resident }) => total + resident, 0);
}
