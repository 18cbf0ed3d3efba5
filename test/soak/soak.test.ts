import { expect, test } from 'vitest';
import { whyNoHypervisor } from '../harness/hypervisor.ts';
import { METAD } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong } from '../runner/effort.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';
import { SoakSite } from './site.ts';
import { RECOMMENDED_MIB, soak } from './soak.ts';

const SMALL_LIMITS = [
  '--cache_size',
  '8MiB',
  '--max_undo_size',
  '1MiB',
  '--snapshot_log_entries',
  '2000',
  '--snapshot_keep_entries',
  '1000',
];
const LIVE_HOSTS = 90;
const options = { ...(LONG_ONLY.skip ? LONG_ONLY : skipFor(whyNoHypervisor())), timeout: 600_000 };

test('removed hosts leave no responses, long polls or descriptors behind', options, async () => {
  await using site = new SoakSite();
  await site.open(METAD, SMALL_LIMITS);
  const { errors, trends } = await soak(site, {
    seconds: isLong ? 120 : 10,
    rate: 60,
    liveHosts: LIVE_HOSTS,
  });
  expect([...errors]).toEqual([]);
  expect(site.peakMib).toBeLessThan(RECOMMENDED_MIB);
  const descriptors = trends.filter(({ name }) => name.endsWith('descriptors'));
  expect(descriptors).toHaveLength(5);
  for (const { name, peak } of descriptors) expect(peak, name).toBeLessThan(150 + LIVE_HOSTS);
  // Only the VM with the permanent agent is left.
  for (const id of site.nodes.ids)
    await waitUntil(async () => {
      const metric = await site.metrics(id);
      return metric('metad_response_cache_bytes') < 4096 && metric('metad_waiters') <= 1;
    }, `node ${id} to release the removed hosts`);
});
