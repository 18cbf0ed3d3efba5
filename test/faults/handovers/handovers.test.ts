import { describe, expect, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle } from '../../harness/example-proxy.ts';
import { FAULT_ROUNDS, isShortPass, SEED } from '../../runner/effort.ts';
import { LONG_RUN, skipFor } from '../../runner/skips.ts';
import { DriftingClocks } from '../causes/drifting-clocks.ts';
import { FaultySite } from '../guests/site.ts';
import { ALL, FAULTS, play, SERVED, SHORT_FAULTS } from './story.ts';

const obstacle = missingGo ?? findObstacle(EXAMPLES[0]) ?? findObstacle(EXAMPLES[1]);
const KINDS = isShortPass ? SHORT_FAULTS : FAULTS;
const ROUNDS = isShortPass ? KINDS.length : Math.max(FAULT_ROUNDS, FAULTS.length);
const OPTIONS = { ...skipFor(FAULT_ROUNDS > 0 ? obstacle : LONG_RUN), timeout: 300_000 + ROUNDS * 60_000 };

describe('addresses that are reassigned under faults', () => {
  const cluster = useCluster();

  test("never get a previous owner's data after the acknowledgment", OPTIONS, async () => {
    await using site = new FaultySite(cluster);
    const clocks = new DriftingClocks(cluster, ALL);
    await site.open();
    const seed = Number(process.env.FAULTS_SEED ?? SEED);
    const { leaks, refusals, served } = await play(site, clocks, { kinds: KINDS, rounds: ROUNDS, seed });
    expect(leaks).toEqual([]);
    expect(refusals).toEqual([]);
    expect([...served].sort()).toEqual(SERVED.toSorted());
  });
});
