import { setTimeout as sleep } from 'node:timers/promises';
import { type ContentCommand, encodeCommand, type Operations, version, writeOf } from '@metad/kv-store';
import { MAX_FEATURE_LEVEL, MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { BARRIER_LEASE_MS } from '@metad/metad-api/internal';
import { assert, type NodeId, nodeId } from '@metad/raft-core';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { AppliedCalls, MAX_LAG_MS } from '../../../src/node/calls/applied-calls.ts';
import { Handovers, MAX_HOLD_MS } from '../../../src/node/calls/handovers.ts';
import { GRANT_MS } from '../../../src/node/consensus/barrier-grants.ts';
import type { AppliedCall, Call, CallOutcome } from '../../../src/peers/wire/call.ts';
import { SYSTEM_RUNTIME } from '../../../src/process/runtime.ts';
import { type Member, NodeCluster } from '../../support/node-cluster.ts';

// The clock stands still unless a test moves it, so a write that waits for an expiry cannot finish by itself.

let now: number;
let cluster: NodeCluster;
let leader: Member;
let other: Member;
let silent: Set<NodeId>;
let site: ReturnType<typeof serveWrites>;

/** The members that cannot store entries, but still exchange other messages. */
let lagging: Set<NodeId>;
const appliedCalls = new WeakMap<Member['node'], AppliedCalls>();

function execute({ node }: Member, call: AppliedCall): Promise<CallOutcome> {
  const send = (to: NodeId, sent: Call): Promise<CallOutcome> =>
    silent.has(to) ? new Promise(() => undefined) : execute(cluster.member(to), sent as AppliedCall);
  const create = () => new AppliedCalls({ runtime: SYSTEM_RUNTIME, node, transport: { call: send } });
  return appliedCalls.getOrInsertComputed(node, create).execute(call);
}

/** Creates the parts that hold the writes of a leader. */
function serveWrites(member: Member) {
  const { node, releases } = member;
  assert(releases !== undefined, 'the cluster tracks releases');
  const handovers = new Handovers({
    runtime: SYSTEM_RUNTIME,
    node,
    releases,
    callLeader: (call) => execute(member, call),
  });
  const apply = async (operations: Operations, idempotencyKey = '') => {
    const command = encodeCommand(writeOf(operations, { idempotencyKey }));
    const outcome = await node.propose(command);
    expect(outcome).toMatchObject({ result: { type: expect.stringMatching(/^(applied|repeated)$/) } });
    // The node's next probe starts the expiry of a release.
    await node.readBarrier();
    return { command, outcome };
  };
  return {
    apply,
    /** Resolves once the write is applied. */
    async write(operations: Operations, idempotencyKey = '') {
      const { command, outcome } = await apply(operations, idempotencyKey);
      const before = handovers.held;
      const response = handovers.hold({ type: 'propose', command }, outcome);
      return { response, isHeld: handovers.held > before };
    },
  };
}

function silence({ id }: Member): void {
  silent.add(id);
  cluster.cut(id);
}

async function expectPending(response: unknown): Promise<void> {
  expect(await Promise.race([response, sleep(100, 'pending')])).toBe('pending');
}

beforeEach(async () => {
  [now, silent, lagging] = [0, new Set(), new Set()];
  vi.spyOn(SYSTEM_RUNTIME, 'now').mockImplementation(() => now);
  cluster = new NodeCluster(3, {
    tracksReleases: true,
    loses: ({ type, to }) => type === 'appendEntries' && lagging.has(to),
  });
  leader = await cluster.leader();
  other = cluster.member((leader.id % 3) + 1);
  await raiseLevel(MIN_FEATURE_LEVEL);
  site = serveWrites(leader);
});

function raiseLevel(level = MAX_FEATURE_LEVEL) {
  return leader.node.propose(encodeCommand({ type: 'setFeatureLevel', level }));
}

afterEach(async () => {
  await cluster.close();
  vi.restoreAllMocks();
});

const [IP, OTHER_IP, MAC] = ['10.0.0.5', '10.1.0.6', '52:54:00:00:00:01@red'];
const host = (name: string, address = IP, takesOver = false): ContentCommand => ({
  ...{ type: 'putHost', name, creates: true, takesOver },
  ...(address === MAC ? { macs: [address] } : { addresses: [address] }),
});
const map = (target: string, key = 'app'): ContentCommand => ({
  type: 'merge',
  tree: 'mapping',
  leaves: [[`/${IP}/${key}`, target]],
});
const range = (name: string, target: string | null): ContentCommand => ({
  type: 'setRange',
  name,
  grant: target === null ? null : { mapping: [['/app', target]], rules: null },
});
const UNMAP: ContentCommand = { type: 'delete', tree: 'mapping', paths: [`/${IP}`] };
const DELETE_RED: ContentCommand = { type: 'deleteHost', name: 'red' };
const RULES: ContentCommand = { type: 'setRules', rules: [[IP, []]] };
const DATA: ContentCommand = { type: 'merge', tree: 'data', leaves: [['/a', '1']] };
const RANGE = range('10.0.0.0/24', '/red');

describe('which writes wait', () => {
  beforeEach(async () => void (await raiseLevel()));

  type Case = [what: string, longAgo: ContentCommand[], justBefore: ContentCommand[], write: Operations];

  async function isHeld(...[, longAgo, justBefore, write]: Case): Promise<boolean> {
    for (const command of longAgo) await site.apply([command]);
    now += GRANT_MS;
    for (const command of justBefore) await site.apply([command]);
    return (await site.write(write)).isHeld;
  }

  const undo: Operations = [{ type: 'undo', version: version(2), overwrites: true, exposes: true }];
  const bind = {
    type: 'bindAddress',
    name: 'blue',
    address: IP,
    takesOver: false,
    addsNetwork: false,
  } as const;
  const enroll: ContentCommand = {
    ...{ type: 'enrollHost', network: 'red', uuid: '0f8fad5b-d9cb-469f-a165-70867728950e', vm: 'vm' },
    ...{ nics: [MAC], tags: [], files: [] },
  };

  test.each<Case>([
    ['a takeover', [host('red')], [], [host('blue', IP, true)]],
    ['a takeover of a MAC address', [host('red', MAC)], [], [host('blue', MAC, true)]],
    ['a takeover of a plain mapping', [map('/red')], [], [host('blue', IP, true)]],
    ['a host after a deleted one', [host('red')], [DELETE_RED], [host('blue')]],
    ['a host of the same name', [host('red')], [], [DELETE_RED, host('red')]],
    ['a host after a moved one', [host('red')], [host('red', OTHER_IP)], [host('blue')]],
    ['a binding', [host('red'), host('blue', OTHER_IP)], [DELETE_RED], [bind]],
    ['an enrollment', [host('red', MAC)], [DELETE_RED], [enroll]],
    ['a mapping after a host', [host('red')], [DELETE_RED], [map('/blue')]],
    ['a mapping after a deleted one', [map('/red')], [UNMAP], [map('/blue')]],
    [
      'the same in one write',
      [map('/all', 'shared'), map('/red')],
      [],
      [UNMAP, map('/all', 'shared'), map('/b', 'b')],
    ],
    ['a new target of a mapping', [map('/red')], [], [map('/blue')]],
    ['a new target of the key node', [map('/nodes/red', 'node')], [], [map('/nodes/blue', 'node')]],
    ['a key node that leaves a registered host', [host('red')], [], [map('/nodes/blue', 'node')]],
    ['rules after deleted ones', [RULES], [{ type: 'deleteRules', hosts: [IP] }], [RULES]],
    ['an undo of a takeover', [host('red'), host('blue', IP, true)], [], undo],
    ['a host in a range', [RANGE], [], [host('blue')]],
    ['a host in the first range of a cluster with hosts', [host('red', OTHER_IP), RANGE], [], [host('blue')]],
    ['a deletion that leaves the address to a range', [RANGE, host('red')], [], [DELETE_RED]],
    ['a range after a host', [host('red')], [DELETE_RED], [RANGE]],
    ['a host after a range', [RANGE], [range('10.0.0.0/24', null)], [host('blue')]],
    ['a range within a range', [RANGE], [], [range('10.0.0.0/28', '/blue')]],
  ])('%s waits', async (...story) => {
    expect(await isHeld(...story)).toBe(true);
  });

  test.each<Case>([
    ['the first host of an address', [], [], [host('red')]],
    ['the first mapping of an address', [], [], [map('/red')]],
    ['a host outside a range', [RANGE], [], [host('red', OTHER_IP)]],
    ['a host long after a deleted one', [host('red'), DELETE_RED], [], [host('blue')]],
    ['a host after the release of another address', [host('red')], [DELETE_RED], [host('blue', OTHER_IP)]],
    ['a deletion of a host', [host('red')], [], [DELETE_RED]],
    ['a deletion of a mapping', [map('/red')], [], [UNMAP]],
    ["an edit of a host's mapping", [host('red'), map('/a')], [], [map('/b'), host('red')]],
    ['a further key of a mapping', [map('/red')], [], [map('/all', 'shared')]],
    ['the registration of a mapped host', [map('/nodes/red', 'node')], [], [host('red')]],
    ['a write of data', [host('red')], [host('blue', IP, true), RANGE], [DATA]],
  ])('%s does not wait', async (...story) => {
    expect(await isHeld(...story)).toBe(false);
  });

  test('after a start, every write of an address waits, because the last releases are not known', async () => {
    await site.apply([DATA]);
    for (const { id } of cluster.members) {
      await cluster.stop(id);
      cluster.start(id);
    }
    const restarted = serveWrites(await cluster.leader());
    expect((await restarted.write([DATA])).isHeld).toBe(false);
    expect((await restarted.write([host('blue')])).isHeld).toBe(true);
  });
});

const TAKEOVER = [host('blue', IP, true)];
const DONE = { type: 'done' };
const READY = { type: 'ready' };

describe.each([MIN_FEATURE_LEVEL, MAX_FEATURE_LEVEL])('how long a write waits at level %i', (level) => {
  beforeEach(async () => {
    await raiseLevel(level);
    await site.apply([host('red')]);
  });

  /** Lets the grants of the election expire, and renews that of `other`. */
  async function grantToOther(): Promise<void> {
    now += GRANT_MS;
    expect(await other.node.readBarrier()).toEqual({ type: 'ready' });
  }

  test('until the members have applied the release', async () => {
    await grantToOther();
    cluster.cut(other.id);
    const { response } = await site.write(TAKEOVER);
    await expectPending(response);
    cluster.heal();
    expect(await response).toMatchObject(DONE);
    expect(other.store.state.version).toBe(leader.store.state.version);
  });

  test('until the last barrier of a silent member expires, and so do a retry and a repeat', async () => {
    await grantToOther();
    silence(other);
    now += GRANT_MS - 1000;
    const writes = [];
    for (const key of ['key', 'key', '']) writes.push((await site.write(TAKEOVER, key)).response);
    now += 999;
    await expectPending(Promise.race(writes));
    now += 1;
    expect(await Promise.all(writes)).toMatchObject([DONE, DONE, DONE]);
    expect((await site.write(TAKEOVER)).isHeld).toBe(false);
  });

  test('a member that lags, and keeps requesting barriers, delays only the first takeover', async () => {
    await grantToOther();
    lagging.add(other.id);
    const { response } = await site.write(TAKEOVER);
    await expectPending(response);
    now += BARRIER_LEASE_MS;
    await expectPending(response);
    now += 1;
    expect(await response).toMatchObject(DONE);

    const late = other.node.readBarrier().then(() => other.store.state.version);
    await expectPending(late);
    expect(await (await site.write([host('green', IP, true)])).response).toMatchObject(DONE);
    lagging.clear();
    expect(await late).toBe(leader.store.state.version);
  });

  test('a member without a lease that is about to apply the release is not treated as lagging', async () => {
    now += GRANT_MS;
    lagging.add(other.id);
    await site.apply([DATA]);
    await expectPending(other.node.readBarrier());
    const { response } = await site.write(TAKEOVER);
    await expectPending(response);
    now += MAX_LAG_MS;
    expect(await response).toMatchObject(DONE);
  });

  test('a member that has long been silent costs nothing', async () => {
    await grantToOther();
    silence(other);
    now += GRANT_MS;
    expect(await (await site.write(TAKEOVER)).response).toMatchObject(DONE);
  });

  test('a new leader assumes that each member got a barrier at the election', async () => {
    now += GRANT_MS;
    silence(leader);
    const next = serveWrites(await cluster.leader());
    now += GRANT_MS - 1;
    const { response } = await next.write(TAKEOVER);
    await expectPending(response);
    now += 1;
    expect(await response).toMatchObject(DONE);
  });

  test.each(['the leader', 'the next leader'])('%s waits for a removed member', async (who) => {
    await grantToOther();
    silence(other);
    const third = nodeId(6 - leader.id - other.id);
    const change = { type: 'setVoters', voters: [leader.id, third] } as const;
    expect(await leader.node.changeMembership(change, 500)).toMatchObject(DONE);
    if (who === 'the next leader') await leader.node.transferLeadership(third);
    const { response } = await serveWrites(await cluster.leader()).write(TAKEOVER);
    await expectPending(response);
    now += GRANT_MS;
    expect(await response).toMatchObject(DONE);
  });

  test('a node that stops does not acknowledge a held write', async () => {
    await grantToOther();
    silence(other);
    const { response } = await site.write(TAKEOVER);
    leader.node.stop();
    expect(await response).toMatchObject({ type: 'unknown' });
  });
});

describe('the release barrier of a lagging member', () => {
  beforeEach(async () => {
    await site.apply([host('red')]);
    await other.node.readBarrier();
  });

  test('passes while the member misses other writes, but not while it misses a release', async () => {
    await raiseLevel();
    lagging.add(other.id);
    await site.apply([DATA, host('new', OTHER_IP)]);
    expect(await other.node.readBarrier('releases')).toEqual(READY);
    await expectPending(other.node.readBarrier());

    await site.apply([DELETE_RED]);
    const barrier = other.node.readBarrier('releases');
    await expectPending(barrier);
    lagging.clear();
    expect(await barrier).toEqual(READY);
  });

  test('waits for all writes while nodes of the previous release may be members', async () => {
    lagging.add(other.id);
    await site.apply([DATA]);
    await expectPending(other.node.readBarrier('releases'));
  });
});

describe('while the leader has not applied a committed write', () => {
  let resume: () => void;

  /** Lets the member treat its next entries as large, until `resume` is called. */
  function stall({ store: { state } }: Member): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    const applyLarge = state.applyLarge.bind(state);
    const { applied, version } = state;
    const stop = vi
      .spyOn(state, 'applyUpToLarge')
      .mockReturnValue({ batch: { applied, version, changes: [] }, results: [] });
    vi.spyOn(state, 'applyLarge').mockImplementation((entry) => promise.then(() => applyLarge(entry)));
    resume = () => {
      stop.mockRestore();
      resolve();
    };
  }

  beforeEach(async () => {
    await raiseLevel();
    await site.apply([host('red')]);
    await Promise.all(cluster.members.map(({ node }) => node.readBarrier()));
  });

  test('release barriers pass, so a faster member does not let the release expire', async () => {
    stall(leader);
    const command = encodeCommand(writeOf(TAKEOVER));
    const applied = leader.node.propose(command);
    await other.node.until(() => other.store.state.version > leader.store.state.version, 500);
    const { releases } = other;
    assert(releases !== undefined, 'the cluster tracks releases');
    const callLeader = (call: AppliedCall) => execute(leader, call);
    const handovers = new Handovers({ runtime: SYSTEM_RUNTIME, node: other.node, releases, callLeader });
    const done = DONE as CallOutcome;
    const response = handovers.hold({ type: 'propose', command }, done);
    await other.node.readBarrier();
    now += MAX_HOLD_MS;
    expect(await leader.node.readBarrier('releases')).toEqual(READY);
    expect(await response).toMatchObject({ type: 'unknown' });

    const retry = handovers.hold({ type: 'propose', command }, done);
    await expectPending(retry);
    resume();
    await applied;
    expect(await retry).toBe(done);
  });

  test('a new leader lets no release barrier pass, because the old one may have acknowledged a handover', async () => {
    stall(other);
    await site.apply(TAKEOVER);
    await leader.node.transferLeadership(other.id);
    expect((await cluster.leader()).id).toBe(other.id);
    const barrier = other.node.readBarrier('releases');
    await expectPending(barrier);
    resume();
    expect(await barrier).toEqual(READY);
  });
});
