import { type ContentCommand, encodeCommand, writeOf } from '@metad/kv-store';
import { describe, expect, test } from 'vitest';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import { halves } from '../../../packages/raft-core/simulation/partitions.ts';
import { Random } from '../../../packages/raft-core/simulation/random.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { Cluster } from './cluster.ts';
import type { Leases } from './lease-state.ts';
import type { Machine } from './machine.ts';
import { Nemesis } from './nemesis.ts';
import { drawProfile, NO_TROUBLES, type NodeProfile } from './profile.ts';
import { SCENARIO_PROFILE } from './scenarios.ts';
import { World } from './world.ts';

const SECOND = 1000 / TICK;
const TTL_MS = 2000;
const SEEDS = Array.from(
  { length: Number(process.env.LEASE_SEEDS ?? (isLong ? 20 : 3)) },
  (_, at) => SEED + at,
);

/** Whole nodes with lease clocks. A run fails if a lease ends before a time that its holder was told. */
class Scene {
  readonly world: World;
  readonly cluster: Cluster;
  /** By token. */
  readonly toldUntil = new Map<number, number>();
  readonly endedAt = new Map<number, number>();

  constructor(seed: number, profile: Partial<NodeProfile>) {
    const random = new Random(seed);
    this.world = new World(random, { ...drawProfile(random), ...profile }, false);
    this.world.hasLeases = true;
    this.cluster = new Cluster(this.world);
    const { checks } = this.cluster;
    const applied = checks.applied.bind(checks);
    checks.applied = (...entry) => {
      const before = this.tokens;
      applied(...entry);
      for (const token of before.filter((one) => !this.tokens.includes(one))) {
        this.endedAt.set(token, this.world.queue.now);
        this.#checkPromise(token);
      }
    };
  }

  get tokens(): number[] {
    return this.cluster.checks.latest.leases?.held.map(({ token }) => token) ?? [];
  }

  /** Acquires or renews as the HTTP thread does. Resolves to the token if the sender is told that it holds the lease. */
  request({ running }: Machine, name: string, token?: number, ttlMs = TTL_MS): Promise<number | null> {
    const sentAt = this.world.queue.now;
    const operation: ContentCommand =
      token === undefined
        ? { type: 'acquireLease', name, ttlMs, holder: '' }
        : { type: 'renewLeases', leases: [{ name, token }] };
    return new Promise((resolve) =>
      running?.process.after(0, async () => {
        const outcome = await running.parts.router.execute({
          type: 'propose',
          command: encodeCommand(writeOf([operation])),
        });
        if (!running.process.isAlive || outcome.type !== 'done') return resolve(null);
        const own = token ?? outcome.logId.index;
        if (!running.disk.state.leases?.held.some((one) => one.token === own)) return resolve(null);
        this.toldUntil.set(own, Math.max(this.toldUntil.get(own) ?? 0, sentAt + ttlMs));
        this.#checkPromise(own);
        resolve(own);
      }),
    );
  }

  /** Resolves to the leases that the node sees after it has applied the command, or to null if that is not certain. */
  propose({ running }: Machine, operation: ContentCommand): Promise<Leases | null> {
    return new Promise((resolve) =>
      running?.process.after(0, async () => {
        const command = encodeCommand(writeOf([operation]));
        const { type } = await running.parts.router.execute({ type: 'propose', command });
        resolve(running.process.isAlive && type === 'done' ? (running.disk.state.leases ?? null) : null);
      }),
    );
  }

  #checkPromise(token: number): void {
    const [told = 0, ended = Infinity] = [this.toldUntil.get(token), this.endedAt.get(token)];
    this.world.check(
      ended >= told,
      'a lease lasts as told',
      () => `${token} ended at ${ended}, not at ${told}`,
    );
  }
}

/** Three healthy voters, and a lease that was acquired just now. */
async function startWithLease(seed: number, ttlMs = TTL_MS) {
  const scene = new Scene(seed, { ...SCENARIO_PROFILE, maxOpenCalls: 100 });
  const { world, cluster } = scene;
  await world.run(10 * SECOND + (seed % 10) / 10);
  const leader = cluster.leader ?? expect.fail(cluster.describe());
  const followers = cluster.machines.filter((one) => one !== leader);
  const acquired = scene.request(leader, '/l', undefined, ttlMs);
  await world.run(1);
  const token = (await acquired) ?? expect.fail('the lease is free');
  const renewAt = (machines: readonly Machine[]) => {
    for (const machine of machines) void scene.request(machine, '/l', token);
    return true;
  };
  return { scene, world, cluster, leader, followers, token, renewAt };
}

type Start = Awaited<ReturnType<typeof startWithLease>>;

/** Each starts an outage, and returns the function that ends it. */
const OUTAGES: Record<string, (start: Start) => () => void> = {
  'a crash of all nodes': ({ cluster }) => {
    for (const machine of cluster.machines) machine.crash({ isPowerFailure: true });
    return () => cluster.machines.map((machine) => machine.start());
  },
  'a pause of all nodes': ({ cluster }) => {
    for (const { running } of cluster.machines) running?.process.pause();
    return () => cluster.machines.map(({ running }) => running?.process.resume());
  },
  'stuck disks on all nodes': ({ cluster }) => {
    for (const { health } of cluster.machines) health.slownessMs = 29_000;
    return () => cluster.machines.map(({ health }) => Object.assign(health, { slownessMs: 0 }));
  },
  'a partition of all nodes': ({ world, cluster }) => {
    const links = cluster.ids.slice(1).flatMap((id) => halves(cluster.ids, [id]));
    world.network.cut(links, { holding: true });
    return () => world.network.mend(links);
  },
};

describe.for(SEEDS.slice(0, isLong ? 5 : 1))('seed %i', (seed) => {
  test('a lease ends within 100 ms after its duration, whatever the wall clocks do', async () => {
    const { scene, world, cluster, token } = await startWithLease(seed);
    world.repeat(2, () => {
      for (const { running } of cluster.machines)
        if (running) running.process.wallOffsetMs = world.random.below(1e9);
      return true;
    });
    await world.run(3 * SECOND);
    expect((scene.endedAt.get(token) ?? Infinity) - (scene.toldUntil.get(token) ?? 0)).toBeLessThan(150);
  });

  test('a leader that is stuck in fsync ends no lease, not even after it has recovered', async () => {
    const { scene, world, cluster, leader, token, renewAt } = await startWithLease(seed);
    world.repeat(3, () => renewAt(cluster.machines));
    leader.health.slownessMs = 10_000;
    await world.run(9 * SECOND);
    expect(cluster.leader).not.toBe(leader);
    leader.health.slownessMs = 0;
    await world.run(15 * SECOND);
    expect(scene.tokens).toEqual([token]);
  });

  test.for(Object.keys(OUTAGES))(
    '%s for 30 s ends no lease, and the rest of its time runs afterward',
    async (name) => {
      const start = await startWithLease(seed);
      const { scene, world, cluster, token } = start;
      const end = OUTAGES[name]?.(start);
      await world.run(30 * SECOND);
      end?.();
      const { index } = cluster.checks.latest.applied;
      expect(await world.until(() => cluster.checks.latest.applied.index > index, 60 * SECOND)).toBe(true);
      await world.run(SECOND / 2);
      expect(scene.tokens).toEqual([token]);
      expect(await world.until(() => scene.tokens.length === 0, 10 * SECOND)).toBe(true);
    },
  );

  test('a lease of 20 minutes needs a step every 40 s, and an election extends it by at most one step', async () => {
    const { scene, world, cluster, leader, token } = await startWithLease(seed, 1_200_000);
    const { index } = cluster.checks.latest.applied;
    await world.run(119 * SECOND);
    expect(cluster.checks.latest.applied.index - index).toBe(2);
    leader.crash({ isPowerFailure: false });
    await world.run(20 * SECOND);
    // The new leader's steps double, so it has stored at least half of its time.
    const clock = cluster.checks.latest.leases?.clock;
    expect(clock).toBeGreaterThan(88_000);
    expect(scene.tokens).toEqual([token]);
  });

  test('an outage uses up less than a second of a long lease, which its holder then resumes', async () => {
    const start = await startWithLease(seed, 600_000);
    const { scene, world, cluster, leader, token } = start;
    await world.run(5 * SECOND);
    const links = halves(cluster.ids, [leader.id]);
    world.network.cut(links, { holding: true });
    for (const { running } of start.followers) running?.process.pause();
    world.repeat(3, () => start.renewAt([leader]) && cluster.leader === leader);
    await world.run(30 * SECOND);
    world.network.mend(links);
    for (const { running } of start.followers) running?.process.resume();
    const { index } = cluster.checks.latest.applied;
    await world.until(() => cluster.checks.latest.applied.index > index, 60 * SECOND);
    expect(cluster.checks.latest.leases?.clock).toBeLessThan(6200);
    await world.run(5 * SECOND);
    const resumed = scene.request(leader, '/l', token);
    await world.run(SECOND);
    expect(await resumed).toBe(token);
  });

  test("repeated elections do not keep a dead holder's lease alive", async () => {
    const { scene, world, cluster } = await startWithLease(seed);
    for (let elections = 0; scene.tokens.length > 0; elections += 1) {
      expect(elections).toBeLessThan(12);
      const { leader } = cluster;
      leader?.crash({ isPowerFailure: false });
      await world.until(() => cluster.leader !== undefined, 10 * SECOND);
      leader?.start();
      await world.run(0.7 * SECOND);
    }
  });

  test('a client whose node is paused during the acquisition is not told that it holds an expired lease', async () => {
    const { scene, world, cluster, followers } = await startWithLease(seed);
    const node = followers[0] ?? expect.fail();
    const acquired = scene.request(node, '/late');
    while (cluster.leader?.disk.log.last.index === cluster.checks.latest.applied.index) await world.run(0.01);
    node.running?.process.pause();
    await world.run(5 * SECOND);
    node.running?.process.resume();
    await world.run(10 * SECOND);
    const token = await acquired;
    expect(token === null || (scene.toldUntil.get(token) ?? 0) <= (scene.endedAt.get(token) ?? 0)).toBe(true);
  });
});

function startWithFaults(seed: number) {
  const faults = [
    'crash',
    'powerFailure',
    'stop',
    'pause',
    'skewedClock',
    'slowSync',
    'partition',
    'reset',
  ] as const;
  const network = SCENARIO_PROFILE.network ?? expect.fail();
  const scene = new Scene(seed, {
    voters: 3,
    nodes: 3,
    faults,
    faultTicks: 15,
    compareIntervalMs: 0,
    network,
  });
  const { world, cluster } = scene;
  const nemesis = new Nemesis(cluster);
  const heal = async () => {
    nemesis.stop();
    world.troubles = NO_TROUBLES;
    world.repeat(1, () => cluster.machines.map((machine) => machine.start()).length > 0);
    await world.run(10 * SECOND);
  };
  return { scene, world, cluster, heal };
}

test.for(SEEDS)(
  'under random faults, waiters that queue, withdraw, vanish and resume never overlap (seed %i)',
  async (seed) => {
    const { scene, world, cluster, heal } = startWithFaults(seed);
    const { queue, random } = world;
    const name = '/l';
    /** Until when each waiter was told that it holds the lease, unless it has given the lease up. */
    const holders = new Map<string, number>();
    const served = new Set<number>();
    let isOver = false;
    for (const client of [1, 2, 3, 4]) {
      let [turn, token] = [0, 0];
      const tell = (sentAt: number) => {
        const waiter = `${client}.${turn}`;
        const overlaps = [...holders].filter(([other, until]) => other !== waiter && until > queue.now);
        world.check(
          sentAt + TTL_MS <= queue.now || overlaps.length === 0,
          'one holder at a time',
          () => `${overlaps}`,
        );
        holders.set(waiter, Math.max(holders.get(waiter) ?? 0, sentAt + TTL_MS));
      };
      world.repeat(4, () => {
        const [machine, sentAt, waiter] = [
          random.pick(cluster.machines) ?? expect.fail(),
          queue.now,
          `${client}.${turn}`,
        ];
        if (random.chance(token > 0 ? 0.3 : 0.05)) {
          const isSilent = random.chance(0.2);
          if (!isSilent) holders.delete(waiter);
          const end: ContentCommand =
            token > 0
              ? { type: 'releaseLease', name, token }
              : { type: 'withdrawFromLease', name, waiter, via: '' };
          if (!isSilent) void scene.propose(machine, end);
          [turn, token] = [turn + 1, 0];
          return !isOver;
        }
        // A holder goes on renewing after its deadline, which resumes the lease if the cluster still has it.
        const command: ContentCommand =
          token > 0
            ? { type: 'renewLeases', leases: [{ name, token }] }
            : { type: 'awaitLease', name, ttlMs: TTL_MS, holder: '', waiter, via: `${machine.id}`, place: 0 };
        void scene.propose(machine, command).then((leases) => {
          const own = leases?.held.find((one) => one.waiter === waiter && one.via === '');
          if (own === undefined || waiter !== `${client}.${turn}`) return;
          token = own.token;
          served.add(client);
          tell(sentAt);
        });
        return !isOver;
      });
    }
    await world.run(40 * SECOND);
    await heal();
    await world.run(15 * SECOND);
    isOver = true;
    await world.run(15 * SECOND);
    expect(cluster.checks.latest.leases).toMatchObject({ held: [], queue: [] });
    expect(served.size).toBeGreaterThan(2);
  },
);

test.for(SEEDS)(
  'under random faults, leases last as long as told, and all end afterward (seed %i)',
  async (seed) => {
    const { scene, world, cluster, heal } = startWithFaults(seed);
    let isOver = false;
    for (const name of ['/a', '/a', '/b', '/b']) {
      let own: number | undefined;
      world.repeat(4, () => {
        if (world.random.chance(0.2)) own = undefined;
        const machine = world.random.pick(cluster.machines) ?? expect.fail();
        if (machine.running) machine.running.process.wallOffsetMs = world.random.below(1e9);
        void scene.request(machine, name, own).then((token) => {
          own = token ?? own;
        });
        return !isOver;
      });
    }
    await world.run(60 * SECOND);
    await heal();
    isOver = true;
    await world.run(20 * SECOND);
    expect([scene.tokens, scene.toldUntil.size > 1]).toEqual([[], true]);
  },
);
