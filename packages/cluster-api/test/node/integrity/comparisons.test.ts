import { decodeCommand } from '@metad/kv-store/internal';
import { logIndex, type NodeId, nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Comparisons, type ComparisonsOptions } from '../../../src/node/integrity/comparisons.ts';
import { ComparisonPeers } from '../../../src/node/integrity/peers.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

const [SECOND, MINUTE, HOUR] = [1000, 60_000, 3_600_000];

/** Nodes whose log is a list of times. Node 1 leads, and by default the first three vote. */
class World {
  readonly nodes = new Map<NodeId, FakeNode>();
  readonly comparedAt: number[] = [];
  readonly membership;
  /** The leader's view of its log and its peers. */
  progress = { committed: 0, lastLog: { index: 0 }, peers: new Map<number, { state: string }>() };

  constructor(size: number, { intervalMs = 6 * HOUR, level = 6, voters = 3 } = {}) {
    const ids = Array.from({ length: size }, (_, at) => nodeId(at + 1));
    this.membership = {
      configs: [ids.slice(0, voters)],
      nodes: new Map(ids.map((id) => [id, { addr: '', instance: 'first' }])),
    };
    for (const id of ids) this.nodes.set(id, new FakeNode(this, id, intervalMs, level));
  }

  node(id: number): FakeNode {
    return this.nodes.get(nodeId(id)) as FakeNode;
  }

  async start(...ids: number[]): Promise<void> {
    for (const id of ids) this.node(id).start();
    await vi.advanceTimersByTimeAsync(0);
  }

  async propose(command: Uint8Array): Promise<void> {
    const { trusted } = decodeCommand(command) as { trusted: number | null };
    const index = logIndex(this.comparedAt.push(performance.now()));
    for (const { state, isUp } of this.nodes.values()) {
      if (isUp) await state.beforeComparison({ index, trusted });
      state.applied.index = index;
    }
  }
}

class FakeNode {
  readonly comparisons: Comparisons;
  readonly outvoted: string[] = [];
  readonly state;
  isUp = false;
  hash = 'right';
  hashMs = SECOND;
  #catchUp = (): void => undefined;

  constructor(world: World, id: NodeId, intervalMs: number, featureLevel: number) {
    const membership = { membership: world.membership };
    const beforeComparison = async (_: unknown): Promise<void> => undefined;
    this.state = { featureLevel, membership, applied: { index: 0 }, beforeComparison };
    const node = {
      id,
      state: { role: id === 1 ? 'leader' : 'follower', leader: 1, damage: null, caughtUp: true },
      status: () => ({ leader: 1, membership, ...world.progress }),
      propose: (command: Uint8Array) => world.propose(command),
      onApplied: () => undefined,
      onState: (listener: (...states: object[]) => void) => {
        this.#catchUp = () => listener(node.state, { caughtUp: false });
      },
    };
    const transport = {
      linkedPeer: (peer: NodeId) => (world.node(peer).isUp ? {} : null),
      sendComparison: (to: NodeId, frame: never) => world.node(to).comparisons.receive(frame, id),
    };
    const hashed = () =>
      new Promise((resolve) => setTimeout(resolve, this.hashMs, { type: 'hashed', hash: this.hash }));
    this.comparisons = new Comparisons({
      runtime: FAKEABLE_RUNTIME,
      node,
      store: { state: this.state, unconfirmedCopyOf: null, lacksRows: false, setDisputed: () => undefined },
      hasher: {
        prepare: async () => undefined,
        stop: async () => undefined,
        begin: () => ({ result: hashed() }),
      },
      peers: new ComparisonPeers({ node, transport, now: () => performance.now() } as never),
      intervalMs,
      time: Date.now,
      onOutvoted: (reason: string) => this.outvoted.push(reason),
      metrics: { comparisons: { inc: () => undefined }, comparisonSeconds: { set: () => undefined } },
      logger: pino({ level: 'silent' }),
    } as unknown as ComparisonsOptions);
  }

  start(): void {
    this.isUp = true;
    this.comparisons.start();
    this.#catchUp();
  }
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('each node is compared within a minute of its start, and many starts share a comparison', async () => {
  const world = new World(23);
  await world.start(1, 2, 3);
  const startedAt = new Map<number, number>();
  for (let id = 4; id <= 23; id += 1) {
    await vi.advanceTimersByTimeAsync(2 * SECOND);
    startedAt.set(id, performance.now());
    await world.start(id);
  }
  await vi.advanceTimersByTimeAsync(2 * MINUTE);
  for (const [id, at] of startedAt) {
    expect(world.comparedAt.some((compared) => compared > at && compared < at + MINUTE)).toBe(true);
    expect(world.node(id).comparisons.last?.nodes[id]?.verdict).toBe('agrees');
  }
  expect(world.comparedAt.length).toBeLessThanOrEqual(3);
});

test('a member that was rebuilt does not inherit the verdict on its old data directory', async () => {
  const world = new World(3);
  world.node(3).hash = 'wrong';
  await world.start(1, 2, 3);
  await vi.advanceTimersByTimeAsync(MINUTE);
  const { comparisons, state } = world.node(1);
  expect(comparisons.last?.nodes[3]).toMatchObject({ verdict: 'outvoted', hash: 'wrong' });
  const nodes = new Map(world.membership.nodes).set(nodeId(3), { addr: '', instance: 'second' });
  state.membership.membership = { ...world.membership, nodes };
  expect(comparisons.last?.nodes).toMatchObject({
    2: { verdict: 'agrees' },
    3: { verdict: 'absent', hash: null },
  });
});

test('comparisons repeat within the interval, one for all nodes', async () => {
  const world = new World(3, { intervalMs: 10 * MINUTE });
  await world.start(1, 2, 3);
  await vi.advanceTimersByTimeAsync(25 * MINUTE);
  const gaps = world.comparedAt.slice(1).map((at, before) => at - (world.comparedAt[before] ?? 0));
  expect(gaps.map((gap) => gap > 9 * MINUTE && gap <= 10 * MINUTE)).toEqual([true, true]);
  expect(world.node(2).comparisons.isOverdue).toBe(false);
});

test('a short interval is kept', async () => {
  const world = new World(3, { intervalMs: 4 * SECOND });
  await world.start(1, 2, 3);
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect(world.comparedAt.length).toBeGreaterThanOrEqual(7);
});

test('failed requests bring the next comparison forward, but only once in five minutes', async () => {
  const world = new World(3);
  await world.start(1, 2, 3);
  await vi.advanceTimersByTimeAsync(MINUTE);
  for (let second = 0; second < 4 * 60; second += 1) {
    world.node(2).comparisons.noteDoubt();
    await vi.advanceTimersByTimeAsync(SECOND);
  }
  expect(world.comparedAt).toHaveLength(2);
});

test('a dispute stops nobody, is tried again, and makes the comparison overdue', async () => {
  const world = new World(3);
  world.node(2).hash = 'wrong';
  await world.start(1, 2);
  await vi.advanceTimersByTimeAsync(11 * MINUTE);
  expect(world.comparedAt).toHaveLength(3);
  expect(world.node(1).comparisons).toMatchObject({ last: { result: 'disputed' }, isOverdue: true });
  expect([world.node(1).outvoted, world.node(2).outvoted]).toEqual([[], []]);
  await world.start(3);
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect(world.node(2).outvoted).toEqual([
    'its database rows at log index 4 differ from those of nodes 1 and 3',
  ]);
  expect(world.node(1).comparisons).toMatchObject({ last: { result: 'outvoted' }, isOverdue: false });
});

test('a confirmation does not wait for a slow node, a full comparison does, up to a limit', async () => {
  const world = new World(4, { intervalMs: 0 });
  world.node(3).hashMs = 10 * SECOND;
  world.node(4).hashMs = HOUR;
  await world.start(1, 2, 3, 4);
  const answers: unknown[] = [];
  void world
    .node(1)
    .comparisons.confirm()
    .then((round) => answers.push(round?.verdict.agreeing));
  void world
    .node(2)
    .comparisons.compare()
    .then((round) => answers.push([...(round?.verdict.nodes.values() ?? [])]));
  await vi.advanceTimersByTimeAsync(2 * SECOND);
  expect(answers).toEqual([[1, 2]]);
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect(answers[1]).toEqual(['agrees', 'agrees', 'agrees', 'absent']);
  expect(world.comparedAt).toHaveLength(1);
});

test.for([1, 3])(
  'with %i voters, a full comparison still waits for the learners if another begins',
  async (voters) => {
    const world = new World(voters + 2, { intervalMs: 0, voters });
    await world.start(...world.nodes.keys());
    for (const id of [voters + 1, voters + 2]) world.node(id).hashMs = 10 * SECOND;
    const full = world.node(1).comparisons.compare();
    await vi.advanceTimersByTimeAsync(2 * SECOND);
    void world.node(1).comparisons.confirm();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(world.comparedAt).toHaveLength(2);
    expect([...((await full)?.verdict.nodes.values() ?? [])]).toEqual(Array(voters + 2).fill('agrees'));
  },
);

test('a comparison that trusts a voter is not cut short by the next one', async () => {
  const world = new World(4, { intervalMs: 0 });
  Object.assign(world.node(4), { hash: 'wrong', hashMs: 10 * SECOND });
  await world.start(1, 2, 3, 4);
  const trusted = world.node(1).comparisons.compare(nodeId(1));
  await vi.advanceTimersByTimeAsync(2 * SECOND);
  void world.node(2).comparisons.compare();
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect((await trusted)?.verdict.nodes.get(nodeId(4))).toBe('outvoted');
});

test.for([
  ['without a quorum', 6, [1]],
  ['below feature level 6', 5, [1, 2, 3]],
] as const)('%s, nothing is confirmed, and nobody waits', async ([, level, ids]) => {
  const world = new World(3, { level });
  await world.start(...ids);
  expect(await world.node(1).comparisons.confirm()).toBeNull();
  expect(world.comparedAt).toEqual([]);
});

test.each([
  { when: 'no entry waits', last: 5, state: 'snapshot', commits: false, isGivenUp: false },
  { when: 'the others commit', last: 99, state: 'snapshot', commits: true, isGivenUp: false },
  { when: 'no voter needs a snapshot', last: 99, state: 'probe', commits: false, isGivenUp: false },
  { when: 'the writes need the snapshot', last: 99, state: 'snapshot', commits: false, isGivenUp: true },
])('a slow confirmation is given up if $when: $isGivenUp', async ({ last, state, commits, isGivenUp }) => {
  const world = new World(3, { intervalMs: 0 });
  world.progress = { committed: 5, lastLog: { index: last }, peers: new Map([[3, { state }]]) };
  world.node(2).hashMs = 8 * SECOND;
  await world.start(1, 2);
  const confirmed = world.node(1).comparisons.confirm();
  for (let second = 0; second < 10; second += 1) {
    await vi.advanceTimersByTimeAsync(SECOND);
    if (commits) world.progress.committed += 1;
  }
  expect((await confirmed)?.verdict.result).toBe(isGivenUp ? undefined : 'equal');
});
