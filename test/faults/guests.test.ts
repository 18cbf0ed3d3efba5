import { describe, expect, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { useCluster } from '../harness/cluster.ts';
import { EXAMPLES, findObstacle } from '../harness/example-proxy.ts';
import { FAULT_ROUNDS, isShortPass, SEED } from '../runner/effort.ts';
import { LONG_RUN, skipFor } from '../runner/skips.ts';
import { whyNoSlowDisks } from './causes/slow-nodes.ts';
import { findViolations, showsState } from './guests/checker.ts';
import { FaultySite } from './guests/site.ts';
import { FAULTS, play } from './guests/story.ts';

// Guests poll, read, stream and boot while nodes lag and fail. guests/checker.ts says what they may get.

const obstacle = missingGo ?? whyNoSlowDisks() ?? findObstacle(EXAMPLES[0]) ?? findObstacle(EXAMPLES[1]);
const ROUNDS = isShortPass ? FAULTS.indexOf('slow leader') + 1 : FAULT_ROUNDS;
const OPTIONS = {
  ...skipFor(FAULT_ROUNDS > 0 ? obstacle : LONG_RUN),
  timeout: 600_000 + ROUNDS * 60_000,
};

describe('guests under faults', () => {
  const cluster = useCluster();

  test('never go back in time, and boot from what was just written', OPTIONS, async () => {
    await using site = new FaultySite(cluster);
    await site.open(() => ['--share_boot_barriers']);
    const faults = Array.from({ length: ROUNDS }, (_, n) => FAULTS[n % FAULTS.length] ?? 'lag');
    const history = await play(site, faults, Number(process.env.FAULTS_SEED ?? SEED));
    const served = history.addresses.flatMap(({ route, sightings }) =>
      sightings.filter(showsState).map(({ kind }) => `${route} ${kind}`),
    );
    expect(new Set(served).size, 'each kind of request on each route').toBe(16);
    const sightings = history.addresses.flatMap((address) => address.sightings);
    expect(sightings.some((one) => one.bootBeganAt !== undefined && one.status === 200)).toBe(true);
    expect(findViolations(history)).toEqual({});
  });
});
