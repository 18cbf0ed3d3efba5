import { describe, expect, test } from 'vitest';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import { halves } from '../../../packages/raft-core/simulation/partitions.ts';
import { Random } from '../../../packages/raft-core/simulation/random.ts';
import { isLong, seeds } from '../../runner/effort.ts';
import type { Machine } from './machine.ts';
import { drawProfile } from './profile.ts';
import { SCENARIO_PROFILE, Script } from './scenarios.ts';
import { World } from './world.ts';

const SECOND = 1000 / TICK;

/** Starts the voters, and returns them with the leader first. */
async function start(seed: number, voters = 3, isTraced = true) {
  const random = new Random(seed);
  const world = new World(
    random,
    { ...drawProfile(random), ...SCENARIO_PROFILE, voters, nodes: voters },
    isTraced,
  );
  const script = new Script(world);
  const { cluster } = script;
  await world.run(10 * SECOND);
  const [a, b, c, ...more] = cluster.machines.toSorted(
    (one, other) => Number(other === cluster.leader) - Number(one === cluster.leader),
  );
  if (!a || !b || !c || a !== cluster.leader) throw new Error(cluster.describe());
  const partsOf = (machine: Machine) => script.processOf(machine).parts;
  const link = (one: Machine, other: Machine) => halves([one.id, other.id], [one.id]);
  return {
    world,
    script,
    cluster,
    a,
    b,
    c,
    machines: [a, b, c, ...more],
    partsOf,
    cut: (one: Machine, other: Machine) => world.network.cut(link(one, other), { holding: true }),
    mend: (one: Machine, other: Machine) => world.network.mend(link(one, other)),
    transfer: (from: Machine, to: Machine | null) =>
      settle(world, partsOf(from).router.execute({ type: 'transferLeader', to: to?.id ?? null })),
    log: () => world.trace.lines.filter((line) => line.includes('logs "')).join('\n'),
  };
}

type Scene = Awaited<ReturnType<typeof start>>;

async function settle<T>(world: World, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  void promise.then(() => {
    isSettled = true;
  });
  expect(await world.until(() => isSettled, 10 * SECOND)).toBe(true);
  return promise;
}

/** Lasting faults of one voter. */
const FAULTS: Record<string, (scene: Scene, victim: Machine) => unknown> = {
  fullDisk: ({ world }, { health }) => {
    health.space = world.random.chance(0.5) ? 'full' : 'nearlyFull';
  },
  snapshot: async ({ script, a, partsOf }, victim) => {
    victim.crash({ isPowerFailure: false });
    await script.compactBeyond(victim, a);
    victim.start();
    partsOf(victim).node.installSnapshot = () => undefined;
  },
  partition: ({ world, machines, cut }, victim) => {
    for (const other of world.random.subset(machines, 0.6)) if (other !== victim) cut(victim, other);
  },
  quarantine: ({ partsOf }, victim) => partsOf(victim).quarantine('in quarantine'),
};

/** The highest fault tolerance that any node reports. */
function toleranceOf({ machines }: Scene): number {
  return Math.max(
    ...machines.map(
      ({ running }) => running?.parts.conditions.faultTolerance(running.parts.node.status()) ?? 0,
    ),
  );
}

describe('the fault tolerance', () => {
  test('is positive only if the cluster accepts writes after any voter has stopped', async () => {
    const verdicts = new Set<string>();
    for (const seed of seeds(isLong ? 300 : 24)) {
      const voters = seed % 3 === 0 ? 3 : 5;
      // The same seed reaches the same situation, once for each voter to stop.
      for (let stopped = 0; stopped < voters; stopped += 1) {
        const scene = await start(seed, voters, false);
        const { world, cluster, script, machines, a } = scene;
        const { random } = world;
        const faults = random.shuffled(Object.keys(FAULTS)).slice(0, 1 + random.below(2));
        // The snapshot needs a working cluster, so it comes first.
        for (const fault of Object.keys(FAULTS).sort((x) => (x === 'snapshot' ? -1 : 0))) {
          const victim = random.pick(machines.filter((one) => fault !== 'snapshot' || one !== a));
          if (faults.includes(fault) && victim) await FAULTS[fault]?.(scene, victim);
        }
        await world.run(8 * SECOND);
        const isTolerant = toleranceOf(scene) > 0;
        verdicts.add(`${isTolerant}`);
        if (!isTolerant) break;
        machines[stopped]?.crash({ isPowerFailure: false });
        await world.run(8 * SECOND);
        const { leader } = cluster;
        if (!leader) expect.fail(`seed ${seed}, ${faults}: ${cluster.describe()}`);
        await script.write(leader).catch((error) => expect.fail(`seed ${seed}, ${faults}: ${error}`));
      }
    }
    expect(verdicts).toEqual(new Set(['true', 'false']));
  });

  test.for(['fullDisk', 'snapshot', 'quarantine'])(
    'is one less on every node with the fault %s',
    async (fault) => {
      const scene = await start(1, 5);
      expect(toleranceOf(scene)).toBe(2);
      await FAULTS[fault]?.(scene, scene.c);
      await scene.world.run(8 * SECOND);
      expect(toleranceOf(scene)).toBe(1);
    },
  );

  test('is 0 while two followers have no contact', async () => {
    const scene = await start(1);
    scene.cut(scene.b, scene.c);
    await scene.world.run(5 * SECOND);
    expect(toleranceOf(scene)).toBe(0);
    scene.mend(scene.b, scene.c);
    await scene.script.until('the tolerance returns', () => toleranceOf(scene) === 1);
  });
});

describe('a leadership transfer', () => {
  /** Restarts a follower with the highest priority, and waits until it leads. */
  async function prefer({ script, cluster }: Scene, voter: Machine): Promise<void> {
    voter.crash({ isPowerFailure: false });
    Object.assign(voter, { priority: 100 });
    voter.start();
    await script.until('the preferred voter leads', () => cluster.leader === voter);
  }

  test('skips a preferred voter while it would cut off a member', async () => {
    const scene = await start(1);
    const { world, script, cluster, a, b: preferred, c } = scene;
    await prefer(scene, preferred);
    scene.cut(preferred, c);
    await world.run(5 * SECOND);
    expect(await scene.transfer(preferred, null)).toMatchObject({ type: 'done' });
    expect(await world.until(() => cluster.leader !== a, 120 * SECOND)).toBe(false);
    await script.write(c);
    expect(scene.log()).toContain(
      `node ${preferred.id} has no contact with node ${c.id}, which would be cut off`,
    );
    const { transferPolicy, node } = scene.partsOf(a);
    expect(transferPolicy.passedOver(node.status())).toEqual({ [preferred.id]: 'cutsOff' });
    scene.mend(preferred, c);
    await script.until('the preferred voter leads again', () => cluster.leader === preferred);
  });

  test('waits until a preferred voter has passed its probation', async () => {
    const scene = await start(1);
    const { world, script, cluster, b: preferred } = scene;
    await prefer(scene, preferred);
    preferred.crash({ isPowerFailure: false });
    await world.run(20 * SECOND);
    preferred.start();
    expect(await world.until(() => cluster.leader === preferred, 9 * SECOND)).toBe(false);
    expect(scene.log()).toContain(`node ${preferred.id} has not been healthy for long enough`);
    await script.until('the preferred voter leads again', () => cluster.leader === preferred);
  });

  test('to a specified voter that cuts off a member succeeds with a warning', async () => {
    const { world, cluster, a, b, c, cut, transfer, log } = await start(1);
    cut(b, c);
    await world.run(5 * SECOND);
    expect(await transfer(a, b)).toMatchObject({ type: 'done' });
    expect(cluster.leader).toBe(b);
    expect(log()).toContain(`although node ${b.id} has no contact with node ${c.id}`);
  });

  test('returns ever later to a preferred voter whose disk stalls', async () => {
    const scene = await start(1);
    const { world, script, cluster, b: preferred } = scene;
    await prefer(scene, preferred);
    // With frequent writes, the stalls are too rare to make the voter count as slow.
    let isWriting = true;
    world.repeat(4, () => {
      if (cluster.leader) void script.clients.write(0, cluster.leader);
      return isWriting;
    });
    let stallsAsLeader = 0;
    for (let stall = 0; stall < 12; stall += 1) {
      if (cluster.leader === preferred) stallsAsLeader += 1;
      preferred.health.slownessMs = 2000;
      await world.run(2 * SECOND);
      preferred.health.slownessMs = 0;
      await world.run(16 * SECOND);
    }
    isWriting = false;
    expect(stallsAsLeader).toBeLessThanOrEqual(5);
    expect(scene.log()).toContain(
      `node ${preferred.id} has lost the leadership early, and must wait for 80 s`,
    );
    expect(await world.until(() => cluster.leader === preferred, 500 * SECOND)).toBe(true);
  });

  test('to a voter that is down is refused, and never begins', async () => {
    const { a, c, transfer, partsOf } = await start(1);
    c.crash({ isPowerFailure: false });
    partsOf(a).node.transferLeadership = () => expect.fail('the transfer has begun');
    expect(await transfer(a, c)).toMatchObject({
      error: { type: 'conflict', message: expect.stringContaining(`node ${c.id} can't be reached`) },
    });
  });

  test.for(['requested', 'shutdown'])('that fails is repeated with another voter: %s', async (reason) => {
    const { world, cluster, a, b, c, transfer, partsOf, log } = await start(1);
    const { node } = partsOf(b);
    const receive = node.receive.bind(node);
    node.receive = (messages) => receive(messages.filter(({ type }) => type !== 'timeoutNow'));
    // The other voter is a worse target at first, because only that voter is on probation.
    await world.run(10 * SECOND);
    const { transferPolicy } = partsOf(a);
    for (const leader of [c, a]) transferPolicy.observe(leader.id, new Map());
    await (reason === 'shutdown' ? settle(world, transferPolicy.leave()) : transfer(a, null));
    expect(cluster.leader).toBe(c);
    expect(log()).toContain(`node ${b.id} did not take over the leadership in time`);
  });

  test.for(['fullDisk', 'removal', 'shutdown'])(
    'skips a voter that would cut off a member: %s',
    async (reason) => {
      const { world, script, cluster, a, b, c, machines, cut, partsOf } = await start(1, 5);
      cut(b, c);
      await world.run(5 * SECOND);
      const voters = machines.slice(1).map(({ id }) => id);
      if (reason === 'fullDisk') a.health.space = 'nearlyFull';
      if (reason === 'removal') await script.call(a, { type: 'changeMembership', voters });
      if (reason === 'shutdown') void partsOf(a).transferPolicy.leave();
      await script.until('another voter leads', () => (cluster.leader ?? a) !== a);
      expect(machines.slice(3)).toContain(cluster.leader);
    },
  );
});

test('a leader is elected although every sync takes longer than the first pause after a vote', async () => {
  for (const seed of seeds(isLong ? 30 : 2)) {
    const { world, cluster, script, machines, a } = await start(seed, 3, false);
    for (const { health } of machines) health.slownessMs = 30_000;
    a.crash({ isPowerFailure: false });
    const { index } = cluster.checks.latest.applied;
    const hasCommitted = () => cluster.checks.latest.applied.index > index;
    script.expect(`seed ${seed} commits`, await world.until(hasCommitted, 1800 * SECOND));
  }
});
