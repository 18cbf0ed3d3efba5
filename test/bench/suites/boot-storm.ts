import { join } from 'node:path';
import type { GuestFleet } from '../../harness/guest-fleet.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { type Site, startSite } from '../fleet/gateway-site.ts';
import { digits, printTable } from '../report.mjs';
import { COMPARED_RELEASE } from './last-release.ts';

const GUESTS = 10_000;

/** Boots the guests of two clusters at the same time, because a machine's speed varies by more than two releases differ. */
export async function measureBootStorm({ dir, passes, scale }: SuiteOptions): Promise<void> {
  const guests = Math.ceil(GUESTS * scale);
  const boot = async (site: Site, fleet: GuestFleet): Promise<number> => {
    const cpuMs = await site.cpuOf(() => fleet.boot());
    const { lastError } = await fleet.report();
    if (lastError !== null) throw new Error(`a boot has failed: ${lastError}`);
    return cpuMs / guests;
  };
  const rows: string[][] = [];
  for (const [name, gateways] of Object.entries({ 'plain port': 0, gateways: undefined })) {
    await using own = await startSite(join(dir, `own-${rows.length}`), { guests, gateways });
    using ownFleet = await own.openFleet();
    await using earlier = await startSite(join(dir, `earlier-${rows.length}`), {
      guests,
      gateways,
      isPrevious: true,
    });
    using earlierFleet = await earlier.openFleet();
    for (let pass = 1; pass <= passes; pass += 1) {
      const [ours, theirs] = await Promise.all([boot(own, ownFleet), boot(earlier, earlierFleet)]);
      rows.push([
        `${name}, storm ${pass}`,
        ...[ours, theirs, ours / theirs].map((value) => digits(value, 2)),
      ]);
    }
  }
  printTable([`${guests} boots, CPU ms of the nodes for each`, 'metad', COMPARED_RELEASE, 'ratio'], rows);
}
