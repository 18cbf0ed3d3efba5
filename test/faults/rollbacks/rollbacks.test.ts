import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import { describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { MISHAPS, Operator, type Shape } from './operator.ts';
import { Witness } from './witness.ts';

// Members are cloned, reverted and restored at random moments, while clients read and write.

/** Each round has each mishap once. */
const ROUNDS = Number(process.env.ROLLBACK_ROUNDS ?? 1);

const SHAPES: Record<string, Shape> = {
  'one voter': { voters: 1, hasLearner: false },
  'three voters and a learner': { voters: 3, hasLearner: true },
  ...(isLong && { 'one voter and a learner': { voters: 1, hasLearner: true } }),
};

describe.for(Object.entries(SHAPES))('with %s', ([, shape]) => {
  const cluster = useCluster();

  test(`a version has one content, and no revoked key works after a restore (seed ${SEED})`, {
    timeout: ROUNDS * 300_000,
  }, async () => {
    const random = new Random(SEED * 10 + shape.voters - 1);
    const [operator, witness] = [new Operator(cluster, random), new Witness(cluster, new Random(SEED))];
    await operator.setUp(shape);
    await witness.setUp();
    for (const mishap of Array.from({ length: ROUNDS }, () => random.shuffled(MISHAPS)).flat()) {
      await witness.during(async () => {
        await operator.save();
        await witness.write(1);
        await sleep(random.below(200));
      });
      // Without other writes, the versions after a revert would be those of the lost changes.
      if (mishap === 'revertAll' || random.chance(0.5)) await operator[mishap]();
      else await witness.during(() => operator[mishap]());
      for (const id of cluster.ids) await cluster.ready(id);
      const id = random.pick(cluster.ids) ?? 1;
      await witness.expectChangesNoticed(id);
      for (let write = 0; write < 10; write += 1) await witness.write(id, '/other');
      await witness.expectChangesNoticed(id);
      expect(witness.problems, mishap).toEqual([]);
    }
  });
});
