import { nodeId } from '@metad/raft-core';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ClusterClock } from '../../../src/node/checks/cluster-clock.ts';

const SECOND = 1000;
const HOUR = 3600 * SECOND;
const DAY = 24 * HOUR;
const BEGIN = 1_700_000_000_000;
/** Each node reads every clock in each fourth step, and never two in the same step. */
const STEP_MS = 500;
const STEPS = 4;

/** Nodes with different clocks and one shared state. The simulation knows the true time. */
class World {
  truth = BEGIN;
  lastStamp = 0;
  readonly nodes = new Map<number, TestNode>();
  /** Time between a question and its answer. */
  roundTripMs = 1;

  constructor(...errors: readonly number[]) {
    errors.forEach((error, i) => void this.nodes.set(i + 1, new TestNode(this, i + 1, error)));
    this.readClocks();
  }

  node(id: number): TestNode {
    const node = this.nodes.get(id);
    if (!node) throw new Error(`there is no node ${id}`);
    return node;
  }

  elapse(ms: number): void {
    const end = this.truth + ms;
    for (;;) {
      const step = Math.floor(this.truth / STEP_MS) + 1;
      if (step * STEP_MS > end) break;
      this.truth = step * STEP_MS;
      this.readClocks((reader, peer) => (reader + peer + step) % STEPS === 0);
    }
    this.truth = end;
  }

  readClocks(isDue: (reader: number, peer: number) => boolean = () => true): void {
    const reachable = [...this.nodes.values()].filter(({ isReachable }) => isReachable);
    for (const reader of reachable)
      for (const peer of reachable) if (isDue(reader.id, peer.id)) reader.read(peer);
  }

  /** Stops all nodes for this time. */
  beDown(ms: number): void {
    this.truth += ms;
    for (const node of this.nodes.values()) node.restart();
    this.readClocks();
  }

  /** Writes through `leader`. Returns the error of the time in the state. */
  write(leader: number): number {
    const time = this.node(leader).clock.now();
    if (time === null) throw new Error(`node ${leader} does not know the time`);
    expect(Number.isSafeInteger(time)).toBe(true);
    this.lastStamp = time;
    return this.lastStamp - this.truth;
  }
}

class TestNode {
  readonly id: number;
  readonly #world: World;
  clock: ClusterClock;
  /** The error of the wall clock. */
  error: number;
  isReachable = true;

  constructor(world: World, id: number, error: number) {
    this.#world = world;
    this.id = id;
    this.error = error;
    this.clock = this.restart();
  }

  restart(): ClusterClock {
    const world = this.#world;
    this.clock = new ClusterClock({
      voters: () => [...world.nodes.keys()].map(nodeId),
      lastStamp: () => world.lastStamp,
      monotonic: () => this.#monotonic(),
    });
    return this.clock;
  }

  read(peer: TestNode): void {
    const roundTripMs = peer === this ? 0 : this.#world.roundTripMs;
    // The answer takes no time to return. So the middle between both moments has the largest possible error.
    const time = Math.floor(this.#world.truth + peer.error);
    const answeredAt = this.#monotonic();
    this.clock.observe(nodeId(peer.id), { time, askedAt: answeredAt - roundTripMs, answeredAt });
  }

  /** The monotonic clocks start at different values and run at different speeds. */
  #monotonic(): number {
    return (this.#world.truth - BEGIN) * (1 + this.id / 20_000) + this.id * DAY;
  }
}

describe('three connected voters, one with a wrong clock', () => {
  test('a leader whose clock is three days ahead writes the right time', () => {
    const world = new World(3 * DAY, 0, 0);
    expect(Math.abs(world.write(1))).toBeLessThan(10);
    world.elapse(HOUR);
    expect(Math.abs(world.write(1))).toBeLessThan(10);
    expect(world.node(2).clock.skews().get(nodeId(1))).toBeCloseTo(3 * DAY, -2);
    expect(world.node(1).clock.skews().get(nodeId(1))).toBeCloseTo(3 * DAY, -2);
    expect(world.node(1).clock.skews().get(nodeId(2))).toBeCloseTo(0, -2);
  });

  const node = fc.integer({ min: 1, max: 3 });
  const action = fc.oneof(
    { weight: 4, arbitrary: fc.record({ type: fc.constant('write' as const), node }) },
    { weight: 3, arbitrary: fc.record({ type: fc.constant('elapse' as const), ms: fc.nat(30 * SECOND) }) },
    fc.record({ type: fc.constant('elapse' as const), ms: fc.nat(120 * SECOND) }),
    {
      weight: 3,
      arbitrary: fc.record({
        type: fc.constant('set' as const),
        node,
        by: fc.integer({ min: -9 * DAY, max: 9 * DAY }),
      }),
    },
    fc.record({ type: fc.constant('restart' as const), node }),
    fc.record({ type: fc.constant('beDown' as const), ms: fc.nat(30 * DAY) }),
    fc.record({ type: fc.constant('slowNetwork' as const), roundTripMs: fc.nat(400) }),
  );

  test('the time in the state is wrong by one second at most, whichever node leads and whichever clock is wrong', async () => {
    const errors = fc.tuple(...[1, 2, 3].map(() => fc.integer({ min: -100, max: 100 })));
    await fc.assert(
      fc.property(errors, fc.array(action, { maxLength: 60 }), (small, actions) => {
        const world = new World(...small);
        for (const act of actions) {
          if (act.type === 'elapse') world.elapse(act.ms);
          if (act.type === 'beDown') world.beDown(act.ms);
          if (act.type === 'slowNetwork') world.roundTripMs = act.roundTripMs;
          if (act.type === 'write') expect(Math.abs(world.write(act.node))).toBeLessThan(SECOND);
          if (act.type === 'restart') {
            world.node(act.node).restart();
            world.readClocks((reader) => reader === act.node);
          }
          // The wrong clock is corrected at the same moment.
          if (act.type === 'set') {
            for (const { id } of world.nodes.values()) world.node(id).error = small[id - 1] ?? 0;
            world.node(act.node).error += act.by;
          }
        }
      }),
      { numRuns: 300 },
    );
  });

  test('the time does not jump if one clock is corrected and another one becomes wrong before the first is read again', () => {
    const pairs = [1, 2, 3].flatMap((first) => [1, 2, 3].map((second) => [first, second] as const));
    for (const [first, second] of pairs.filter(([one, other]) => one !== other)) {
      for (let step = 0; step < STEPS; step += 1) {
        const world = new World(0, 0, 0);
        world.node(first).error = DAY;
        world.elapse(20 * SECOND + step * STEP_MS);
        world.node(first).error = 0;
        world.node(second).error = DAY;
        world.elapse(20 * SECOND);
        expect(Math.abs(world.write(second))).toBeLessThan(10);
      }
    }
  });

  test('the time goes on if one of the right clocks is lost', () => {
    const world = new World(0, 3 * DAY, 0);
    world.write(1);
    world.node(3).isReachable = false;
    for (const leader of [1, 2, 1, 2]) {
      world.elapse(10 * 60 * SECOND);
      expect(Math.abs(world.write(leader))).toBeLessThan(SECOND);
    }
  });
});

test('a wrong clock that is lost does not support another one that becomes wrong later', () => {
  const world = new World(0, 3 * DAY, 0);
  world.elapse(20 * SECOND);
  world.node(2).isReachable = false;
  world.elapse(20 * SECOND);
  world.node(1).error = 3 * DAY;
  world.elapse(20 * SECOND);
  for (const leader of [1, 3]) expect(Math.abs(world.write(leader))).toBeLessThan(SECOND);
});

describe('a node that has just started', () => {
  test('does not know the time until it has read the clocks of a majority', () => {
    const world = new World(0, 0, 0);
    world.node(2).isReachable = false;
    world.node(3).isReachable = false;
    world.node(1).restart();
    world.readClocks();
    expect(world.node(1).clock.now()).toBeNull();
    world.node(3).isReachable = true;
    world.readClocks();
    expect(world.write(1)).toBeCloseTo(0, -2);
  });

  test('follows the earlier of two different clocks until the third one decides', () => {
    const world = new World(3 * DAY, 0, 0);
    world.node(3).isReachable = false;
    world.beDown(DAY);
    expect(world.write(1)).toBeCloseTo(0, -2);
    world.node(2).error = -3 * DAY;
    world.node(1).error = 0;
    world.beDown(DAY);
    expect(world.write(1), 'the time of the last write').toBeCloseTo(-DAY, -2);
    world.node(3).isReachable = true;
    world.readClocks();
    expect(world.write(1)).toBeCloseTo(0, -2);
  });
});

describe('a cluster of one', () => {
  test('follows its clock after a while, forward and back', () => {
    const world = new World(0);
    for (const [before, after] of [
      [0, HOUR],
      [HOUR, 0],
    ] as const) {
      world.node(1).error = after;
      world.elapse(4 * SECOND);
      expect(Math.abs(world.write(1) - before)).toBeLessThan(10);
      world.elapse(10 * SECOND);
      expect(Math.abs(world.write(1) - after)).toBeLessThan(10);
    }
  });

  test('never goes back for a small correction', () => {
    const world = new World(0);
    world.node(1).error = -800;
    for (let step = 0; step < 200; step += 1) {
      const before = world.node(1).clock.now() ?? 0;
      world.elapse(100);
      expect(world.node(1).clock.now()).toBeGreaterThan(before);
    }
    expect(Math.abs(world.write(1) + 800)).toBeLessThan(10);
  });
});

test('the time follows when all clocks are set forward together', () => {
  const world = new World(-DAY, -DAY, -DAY);
  world.write(1);
  for (const node of world.nodes.values()) node.error = 0;
  world.elapse(15 * SECOND);
  expect(Math.abs(world.write(1))).toBeLessThan(10);
});

test('the time is right soon after any wrong clocks are corrected, also after a restart', async () => {
  const error = fc.oneof(fc.constant(0), fc.integer({ min: -400 * DAY, max: 400 * DAY }));
  const leader = fc.integer({ min: 1, max: 3 });
  await fc.assert(
    fc.property(fc.tuple(error, error, error), leader, fc.boolean(), (errors, first, isRestarted) => {
      const world = new World(0, 0, 0);
      for (const node of world.nodes.values()) node.error = errors[node.id - 1] ?? 0;
      world.elapse(16 * SECOND);
      world.write(first);
      for (const node of world.nodes.values()) node.error = 0;
      if (isRestarted) world.beDown(SECOND);
      world.elapse(15 * SECOND);
      for (const id of [1, 2, 3]) expect(Math.abs(world.write(id))).toBeLessThan(SECOND);
    }),
  );
});

test('a stamp from the future does not help one wrong clock later', () => {
  const world = new World(0, 0, 0);
  world.lastStamp = BEGIN + DAY;
  world.elapse(20 * SECOND);
  expect(world.node(1).clock.skews().get(nodeId(1)), 'no clock is blamed').toBeCloseTo(0, -2);
  world.node(3).isReachable = false;
  world.node(2).error = 3 * DAY;
  world.elapse(20 * SECOND);
  expect(Math.abs(world.write(1))).toBeLessThan(SECOND);
});
