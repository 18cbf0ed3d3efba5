import { type ContentCommand, type Operations, type Version, writeOf } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isLong } from '../../../../../../test/runner/effort.ts';
import type { Rollout } from '../../../../src/client/vm/delivery.ts';
import { REQUEST_LIMITS } from '../../../../src/vm/request-log/quota.ts';
import { ModelAgent } from '../../../support/model-agent.ts';
import { ModelGuests, markOf } from '../../../support/model-guests.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { PROFILES, WORLDS, type World } from '../../../support/wait-worlds.ts';

// Rollouts against what guests really got, under random writes, reads, leases and restarts.

const RUNS = isLong ? { numRuns: 150 } : { numRuns: 5, seed: 55 };
const CLAIM_RUNS = isLong ? { numRuns: 30 } : { numRuns: 3, seed: 58 };
const AGENT_RUNS = isLong ? { numRuns: 300 } : { numRuns: 10, seed: 70 };
const KEYS = ['/self/cloud-init', '/self/g/m', '/self/g/n', '/self/k', '/self/profile'];
const PROXIES = ['192.0.2.1'];
const LIMITS = { requestLimits: { ...REQUEST_LIMITS, ownPaths: REQUEST_LIMITS.maxPaths } };

type Step =
  | { readonly type: 'write'; readonly command: ContentCommand }
  /** `back` counts the versions. */
  | { readonly type: 'undo'; readonly back: number }
  | { readonly type: 'erase'; readonly path: string }
  | { readonly type: 'read' | 'wait'; readonly client: string; readonly path: string; readonly at: number }
  /** The guest applies its last answer, or fails to, and says so. `readsFirst`: it gets a new one before. */
  | {
      readonly type: 'claim';
      readonly client: string;
      readonly path: string;
      readonly at: number;
      readonly fails: boolean;
      readonly readsFirst: boolean;
    }
  | { readonly type: 'restart' }
  /** Everybody repeats its requests. */
  | { readonly type: 'again' };

const write = (command: ContentCommand): Step => ({ type: 'write', command });
const put = (...paths: string[]) =>
  write({ type: 'merge', tree: 'data', leaves: paths.map((path) => [path, '']) });
const read = (client: string, path: string): Step => ({ type: 'read', client, path, at: 1 });

const [A, B, C] = ['10.1.0.1', '10.1.0.2', '10.1.0.3'];
const host = (name: string, address: string, target: string) =>
  write({
    type: 'putHost',
    name,
    creates: true,
    takesOver: true,
    addresses: [address],
    mapping: [['/k', target]],
  });
const release = (name: string, address: string) => write({ type: 'releaseAddress', name, address });
const bind = (name: string, address: string) =>
  write({ type: 'bindAddress', name, address, takesOver: true, addsNetwork: true });

/** For a world without a start, where most random clients would see nothing. */
const MAPPED = [
  put('/a/b/c', '/a/d', '/x/y'),
  write({
    type: 'merge',
    tree: 'mapping',
    leaves: [
      [`/${A}/k`, '/a'],
      [`/${B}/g/m`, '/x'],
    ],
  }),
  read(A, '/self'),
];

const layers = WORLDS[1] as World;
const lease = fc.tuple(fc.constantFrom('web', 'db'), fc.constantFrom(A, B, C));
const mode = fc.constantFrom('required' as const, null);
/** Registered hosts with layers, whose leases and session modes change. */
const LEASES: World = {
  name: 'leases and sessions',
  clients: [A, B, C],
  queries: [...layers.queries, '/a/b', '/x'],
  start: layers.start.map(([data]) => [
    data as ContentCommand,
    ...[host('web', A, '["/a","/x"]'), host('db', B, '/a')].map((step) => Object(step).command),
  ]),
  command: fc.oneof(
    { weight: 8, arbitrary: layers.command },
    { weight: 2, arbitrary: lease.map(([name, address]) => Object(release(name, address)).command) },
    { weight: 2, arbitrary: lease.map(([name, address]) => Object(bind(name, address)).command) },
    fc.oneof(
      lease.map(([name]) => ({ type: 'deleteHost', name })),
      mode.map((session) => ({ type: 'setNetwork', name: 'default', value: JSON.stringify({ session }) })),
      mode.map((session) => ({ type: 'putHost', name: 'web', creates: false, takesOver: false, session })),
    ),
  ),
};

/** Each of these once passed, or failed, without reason. */
const EXAMPLES: Readonly<Record<string, readonly Step[]>> = {
  'a value of a later layer shadows a branch': [
    put('/a/b/c'),
    host('web', A, '["/a","/x"]'),
    read(A, '/self/k/b/c'),
    put('/x/b'),
  ],
  'an undo comes before the read': [
    put('/a/d'),
    host('web', A, '/a'),
    read(A, '/self'),
    put('/a/d'),
    { type: 'undo', back: 0 },
    read(A, '/self'),
  ],
  'a host that is behind gets another lease': [
    put('/a/d'),
    host('web', A, '/a'),
    read(A, '/self'),
    put('/a/d'),
    release('web', A),
    bind('web', C),
  ],
  'a host gets a new key': [
    put('/a/d', '/x/d'),
    host('web', A, '/a'),
    read(A, '/self'),
    write({ type: 'merge', tree: 'mapping', leaves: [[`/${A}/g/m`, '/x']] }),
    { type: 'again' },
  ],
  'a new mapping is undone after only one of two paths was read again': [
    put('/a/b', '/x/b'),
    host('web', A, '["/a","/x"]'),
    read(A, '/'),
    write({ type: 'merge', tree: 'mapping', leaves: [[`/${A}/k`, '["/"]']] }),
    read(A, '/self/k/b'),
    { type: 'undo', back: 0 },
  ],
  'a layer loses a branch with a hidden value': [
    put('/a/b', '/a/b/1/0', '/x/b/2'),
    host('web', A, '["/a","/x"]'),
    read(A, '/self'),
    write({ type: 'delete', tree: 'data', paths: ['/a/b'] }),
  ],
};

const CLAIM_EXAMPLES: Readonly<Record<string, readonly Step[]>> = {
  'a claim for one layer does not cover the value that its deletion uncovers': [
    put('/a/b', '/x/b'),
    host('web', A, '["/a","/x"]'),
    write({ type: 'delete', tree: 'data', paths: ['/x/b'] }),
    read(A, '/self'),
    { type: 'claim', client: A, path: '/x', at: 1, fails: false, readsFirst: true },
  ],
};

function stepsOf({ clients, queries, start, command }: World, byClaims = false): fc.Arbitrary<Step[]> {
  const request = fc.record({
    type: fc.constantFrom('read', 'read', 'read', 'wait'),
    client: fc.constantFrom(...clients),
    path: fc.constantFrom(...queries),
    at: fc.constantFrom(1, 2),
  });
  const claim = fc
    .tuple(request, fc.constantFrom(false, false, true), fc.constantFrom(true, true, false))
    .map(([one, fails, readsFirst]): Step => ({ ...one, type: 'claim', fails, readsFirst }));
  const step = fc.oneof<fc.WeightedArbitrary<Step>[]>(
    { weight: 12, arbitrary: command.map(write) },
    { weight: byClaims ? 4 : 12, arbitrary: request },
    ...(byClaims ? [{ weight: 12, arbitrary: claim }] : []),
    { weight: 3, arbitrary: fc.record({ type: fc.constant('again') }) },
    { weight: 2, arbitrary: fc.record({ type: fc.constant('undo'), back: fc.nat(2) }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constant('erase'), path: fc.constantFrom('/a', '/') }) },
    { weight: 1, arbitrary: fc.constant({ type: 'restart' }) },
  );
  return fc
    .tuple(start, fc.array(request, { maxLength: 4 }), fc.array(step, { maxLength: 24, size: 'max' }))
    .map(([commands, requests, steps]) => [
      ...(commands.length > 0 ? commands.map(write) : MAPPED),
      ...requests,
      ...steps,
    ]);
}

/** How often the checks had something to check. */
interface Seen {
  failed: number;
  delivered: number;
}

/** `byClaims`: the rollouts ask what the guests have applied. */
async function play(
  { clients, queries }: World,
  steps: readonly Step[],
  seen: Seen,
  byClaims = false,
): Promise<void> {
  const node = new ObservedNode({}, LIMITS);
  node.start(2, LIMITS);
  await node.write('PUT', '/v1/networks/red', { proxies: PROXIES });
  const guests = new ModelGuests(node, clients, [...new Set([...queries, ...KEYS])]);
  const observe = async (): Promise<void> => {
    await guests.observe();
    if (byClaims) await guests.observeAccess();
  };
  await observe();
  const first = node.replica.version() + 1;
  const versions = (): number[] =>
    Array.from({ length: node.replica.version() - first + 1 }, (_, i) => first + i).slice(-5);
  let hasRestarted = false;
  const asked = `applied=${byClaims}`;

  const apply = async (operations: Operations): Promise<void> => {
    node.replica.applyAll([{ ...writeOf(operations), undoBytes: 1e7 }]);
    await observe();
  };

  const readAgain = async (): Promise<void> => {
    // After a restart, only recent requests can prove that nothing is missing.
    if (hasRestarted) node.clock.advance(61_000);
    // Claims on different nodes are ordered by their ages. With equal ages, the order of the nodes' answers would decide.
    else if (byClaims) node.clock.advance(5000);
    const paths = new Set(guests.got.map(({ path }) => path));
    for (const client of clients) {
      for (const path of paths) {
        await guests.read(client, path, 1);
        if (byClaims) await guests.claim(client, path, 1, false);
      }
    }
    for (const version of versions().filter((one) => isStillInEffect(node, guests, one))) {
      const { hosts } = await node.rollout(version, hasRestarted ? `${asked}&active=60` : asked);
      const lacking = hosts.filter(
        ({ state, lockedOut }) =>
          !lockedOut && state !== 'idle' && state !== (byClaims ? 'applied' : 'delivered'),
      );
      const ableToAsk = lacking.filter(({ host }) => host === null || addressesOf(node, host).length > 0);
      expect(ableToAsk, `version ${version} after all have read again`).toEqual([]);
    }
  };

  try {
    for (const step of steps) {
      if (step.type === 'write') await apply([marked(step.command, node.replica.version() + 1)]);
      else if (step.type === 'erase') await apply([step]);
      else if (step.type === 'again') await readAgain();
      else if (step.type === 'undo') {
        const version = versions().at(-1 - step.back);
        if (version !== undefined)
          await apply([{ type: 'undo', version: version as Version, overwrites: true, exposes: true }]);
      } else if (step.type === 'restart') {
        node.start(2, LIMITS);
        hasRestarted = true;
      } else if (step.type === 'claim') {
        if (step.readsFirst) await guests.read(step.client, step.path, step.at);
        await guests.claim(step.client, step.path, step.at, step.fails);
      } else await guests[step.type](step.client, step.path, step.at);
      const had = byClaims ? guests.applied : guests.got;
      // A path without data and readers has no rollout.
      const hasData = node.replica.state.read((view) => view.effects().hasData('/'));
      if (step.type !== 'write' && hasData) {
        const ofPath = await node.get<Rollout>(`/v1/delivery?version=${node.replica.version()}&${asked}`);
        if (ofPath.complete) expect(guests.lacksPresent(had), 'the root has passed').toEqual([]);
      }
      for (const version of versions()) {
        const { complete, counts, hosts } = await node.rollout(version, asked);
        if (complete) expect(guests.lacks(version, had), `version ${version} has passed`).toEqual([]);
        for (const { address, path, lockedOut } of hosts.filter(({ state }) => state === 'failed')) {
          if (lockedOut && guests.isLockedOutBy(version, address ?? '', path ?? '')) continue;
          const since = guests.failed.filter((one) => one.version >= version);
          expect(since).toContainEqual(expect.objectContaining({ client: address, path }));
        }
        seen.failed += Number(!complete);
        seen.delivered += Number(complete && (counts.applied ?? counts.delivered) > 0);
      }
    }
  } finally {
    guests.stop();
    await node.stop();
  }
}

function marked(command: ContentCommand, version: number): ContentCommand {
  if (command.type !== 'merge' || command.tree !== 'data') return command;
  return { ...command, leaves: command.leaves.map(([path]) => [path, markOf(path, version)]) };
}

function addressesOf({ replica }: ObservedNode, name: string): readonly string[] {
  return replica.state.read((view) => view.registry().host(name)?.addresses ?? []);
}

/** Whether all later versions have only changed other data, and have left the effect of this one. */
function isStillInEffect({ replica }: ObservedNode, guests: ModelGuests, version: number): boolean {
  const limit = replica.version() - version + 1;
  const later = replica.state.read((view) => view.history({ before: null, limit }));
  const own = later.pop()?.changes ?? [];
  const isOfData = own.some(({ kind }) => kind === 'data');
  return (
    guests.stillGet(version, isOfData) &&
    later
      .flatMap(({ changes }) => changes ?? [])
      .every(
        ({ kind, path }) =>
          kind === 'data' && !own.some((one) => isAtOrBelow(path, one.path) || isAtOrBelow(one.path, path)),
      )
  );
}

test.for(Object.entries(EXAMPLES))('%s', async ([, steps]) => {
  const seen = { failed: 0, delivered: 0 };
  await play(LEASES, steps, seen);
  expect(seen.failed).toBeGreaterThan(0);
});

test.for(Object.entries(CLAIM_EXAMPLES))('%s', async ([, steps]) => {
  const seen = { failed: 0, delivered: 0 };
  await play(LEASES, steps, seen, true);
  expect(seen.failed).toBeGreaterThan(0);
});

test('a host that an undo brings back needs the changes that it has missed', async () => {
  const seen = { failed: 0, delivered: 0 };
  const steps = [
    put('/profiles/p/b'),
    write({ type: 'putProfile', name: 'p', files: [], merge: false }),
    write({
      type: 'putHost',
      name: 'db',
      creates: true,
      takesOver: true,
      addresses: [B],
      profiles: ['p'],
      mapping: [],
    }),
    read(B, '/'),
    { type: 'undo', back: 0 },
    put('/profiles/p/b'),
    read(B, '/'),
    { type: 'undo', back: 1 },
  ] as const;
  await play(PROFILES, steps, seen);
  expect(seen.failed).toBeGreaterThan(0);
});

/** The `meta-data` of a host and its profiles are merged, which the naive view of the other models does not know. */
const BOOTS: World = {
  ...PROFILES,
  name: 'boot files of profiles',
  queries: ['/latest/user-data', '/latest/meta-data/zone', '/nocloud/vendor-data'],
};

describe.for([...WORLDS, LEASES, BOOTS])('$name', (world) => {
  test('a rollout passes only if the guests have the version, and does so when they have read again', {
    timeout: 1_800_000,
  }, async () => {
    const seen = { failed: 0, delivered: 0 };
    await fc.assert(
      fc.property(stepsOf(world), (steps) => play(world, steps, seen)),
      RUNS,
    );
    expect(Math.min(seen.failed, seen.delivered)).toBeGreaterThan(RUNS.numRuns);
  });

  test('by claims, it passes only if the guests have applied the version, and does so when all have', {
    timeout: 1_800_000,
  }, async () => {
    const seen = { failed: 0, delivered: 0 };
    await fc.assert(
      fc.property(stepsOf(world, true), (steps) => play(world, [...steps, { type: 'again' }], seen, true)),
      CLAIM_RUNS,
    );
    expect(Math.min(seen.failed, seen.delivered)).toBeGreaterThan(0);
  });
});

const WATCHED = [
  ['/self'],
  ['/roles/web'],
  ['/self/node'],
  ['/self/node', '/roles/web'],
  ['/self', '/roles/web'],
];
const agentIndex = fc.constantFrom(0, 1);
const AGENT_STEP = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constantFrom('role', 'role', 'role', 'layer', 'typo'),
      isBad: fc.constantFrom(false, false, false, true),
      /** The agent that dies of this write. */
      kills: fc.constantFrom(null, null, null, null, 0, 1),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      type: fc.constant('start'),
      agent: agentIndex,
      paths: fc.constantFrom(...WATCHED),
      at: fc.constantFrom(1, 2),
      isBroken: fc.constantFrom(false, false, true),
    }),
  },
  fc.record({ type: fc.constant('stop'), agent: agentIndex }),
  fc.record({ type: fc.constant('restart') }),
);

test('agents that wait and claim are judged by their files, whatever paths and nodes they had before', {
  timeout: 1_800_000,
}, async () => {
  const seen = new Set<string>();
  const property = fc.property(fc.array(AGENT_STEP, { minLength: 12, maxLength: 16 }), async (steps) => {
    const node = new ObservedNode();
    node.start(2);
    await node.write('PUT', '/v1/data', { roles: { web: { release: '0' } }, canary: { release: '0' } });
    await node.addWeb('canary', A, { mapping: { node: '/nodes/canary', role: ['/roles/web', '/canary'] } });
    await node.addWeb('web', B);
    const agents = [new ModelAgent(node, A), new ModelAgent(node, B)];
    const running = new Set(agents);
    for (const agent of agents) await agent.round();
    for (const [index, step] of steps.entries()) {
      node.clock.advance(31_000);
      if (step.type === 'restart') node.start(2);
      else if (step.type === 'start' || step.type === 'stop') {
        const agent = agents[step.agent] as ModelAgent;
        running[step.type === 'start' ? 'add' : 'delete'](agent);
        if (step.type === 'stop') await agent.stop();
        else await Object.assign(agent, { paths: step.paths, at: step.at, isBroken: step.isBroken }).round();
      } else {
        const wasFailing = agents.map(({ failure }) => failure !== null);
        const target = `/v1/data/${step.type === 'role' ? 'roles/web' : 'canary'}/release`;
        const version = await (step.type === 'typo'
          ? node.allow(A, '/role/web')
          : node.write('PUT', target, `${step.isBad ? 'bad' : 'good'} ${index}`));
        running.delete(agents[step.kills ?? -1] as ModelAgent);
        for (const agent of running) await agent.react();
        const { hosts } = await node.rollout(version, 'applied=true');
        for (const [i, agent] of agents.entries()) {
          const {
            state = 'idle',
            failingSince,
            lockedOut,
          } = hosts.find(({ address }) => address === [A, B][i]) ?? {};
          // The canary's layer shadows the role's value below `/self`.
          const shows =
            step.type === 'role' ? ['/roles/web', ...(i === 1 ? ['/self'] : [])] : i === 0 ? ['/self'] : [];
          const isConcerned =
            step.type === 'typo' ? i === 0 : agent.paths.some((path) => shows.includes(path));
          const what = `agent ${i} after step ${index}`;
          if (!running.has(agent)) {
            if (isConcerned) expect(['behind', 'delivered', 'unknown', 'failed'], what).toContain(state);
          } else if (!isConcerned) expect(state, what).toBe('idle');
          else if (step.type === 'typo')
            expect([state, lockedOut, failingSince], what).toEqual(['failed', true, null]);
          else if (agent.failure === null) expect(state, what).toBe('applied');
          else expect([state, failingSince !== null], what).toEqual(['failed', wasFailing[i]]);
          seen.add(failingSince ? 'failing before' : lockedOut ? 'locked out' : state);
        }
        if (step.type === 'typo') await node.write('POST', '/v1/undo', { version });
      }
      for (const agent of running) await agent.react();
    }
    await node.stop();
  });
  await fc.assert(property, AGENT_RUNS);
  expect([...seen]).toEqual(
    expect.arrayContaining(['applied', 'failed', 'failing before', 'locked out', 'delivered', 'behind']),
  );
});
