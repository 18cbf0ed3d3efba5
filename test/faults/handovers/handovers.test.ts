import { describe, expect, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle } from '../../harness/example-proxy.ts';
import { FAULT_ROUNDS, isShortPass, SEED } from '../../runner/effort.ts';
import { LONG_RUN, skipFor } from '../../runner/skips.ts';
import { FaultySite } from '../guests/site.ts';
import { FAULTS, play, SERVED } from './story.ts';

const obstacle = missingGo ?? findObstacle(EXAMPLES[0]) ?? findObstacle(EXAMPLES[1]);
const ROUNDS = isShortPass ? FAULTS.length : Math.max(FAULT_ROUNDS, FAULTS.length);
const OPTIONS = { ...skipFor(FAULT_ROUNDS > 0 ? obstacle : LONG_RUN), timeout: 300_000 + ROUNDS * 60_000 };

describe('addresses that are reassigned under faults', () => {
  const cluster = useCluster();

  test("never get a previous owner's data after the acknowledgment", OPTIONS, async () => {
    await using site = new FaultySite(cluster);
    await site.open();
    const { leaks, served } = await play(site, ROUNDS, Number(process.env.FAULTS_SEED ?? SEED));
    expect(leaks).toEqual([]);
    expect([...served].sort()).toEqual(SERVED.toSorted());
  });
});
