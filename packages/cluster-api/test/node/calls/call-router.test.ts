import { version } from '@metad/kv-store';
import { EMPTY_MEMBERSHIP, logIndex, type NodeId, nodeId, term } from '@metad/raft-core';
import { beforeEach, describe, expect, test } from 'vitest';
import { CallRouter } from '../../../src/node/calls/call-router.ts';
import { type ForwardedWrite, TOO_LATE } from '../../../src/node/consensus/forwarded-writes.ts';
import { ConsensusMetrics } from '../../../src/node/metrics/consensus-metrics.ts';
import type { Call, CallError, CallOutcome } from '../../../src/peers/wire/call.ts';
import { SYSTEM_RUNTIME } from '../../../src/process/runtime.ts';

const call: Call = { type: 'propose', command: new Uint8Array() };
const logId = { term: term(1), leader: nodeId(1), index: logIndex(5) };
const result = { type: 'applied', version: version(3) } as const;
const done: CallOutcome = { type: 'done', logId, result, membership: EMPTY_MEMBERSHIP };
const unknown: CallOutcome = { type: 'unknown', message: 'the link broke' };

function refused(error: CallError): CallOutcome {
  return { type: 'refused', error };
}

/** For each attempt: the leader that this node knows, and that leader's answer. */
interface Attempt {
  readonly leader: NodeId | null;
  readonly outcome?: CallOutcome;
}

let sent: NodeId[];
let appliedHere: number[];
/** Why this node cannot apply entries. */
let obstacle: object;

beforeEach(() => {
  sent = [];
  appliedHere = [];
  obstacle = {};
});

/** A write that only the leader's response settles. */
function watchForwarded(): ForwardedWrite {
  const { promise, resolve } = Promise.withResolvers<CallOutcome>();
  const ticket = { origin: 1, serial: 1, oldest: 1, term: term(1) };
  return { ticket, outcome: promise, isOpen: () => true, end: resolve };
}

/** Node 1. Each wait of the router starts the next attempt. */
function router(
  attempts: readonly Attempt[],
  leaderWaitMs = 10_000,
  stopsAfter = Infinity,
  catchesUp = true,
): CallRouter {
  let now = 0;
  const attempt = () => attempts[Math.min(now, attempts.length - 1)] ?? { leader: null };
  const answer = (leader: NodeId) => {
    sent.push(leader);
    return Promise.resolve(attempt().outcome ?? refused({ type: 'forwardToLeader', leader: null }));
  };
  const node = {
    id: nodeId(1),
    get isStopped() {
      return now >= stopsAfter;
    },
    get state() {
      return {
        role: 'follower',
        term: 1,
        leader: attempt().leader,
        caughtUp: true,
        isRemoved: false,
        refusal: null,
        waitsFor: null,
        lackOfSpace: null,
        stateLock: null,
        showsLastState: false,
        damage: null,
        quarantine: null,
        ...obstacle,
      } as const;
    },
    watchForwarded,
    defersTimeouts: false,
    until: () => {
      now += 1;
      return Promise.resolve(false);
    },
    appliedHere: (index: number) => {
      appliedHere.push(index);
      return Promise.resolve(catchesUp);
    },
  };
  return new CallRouter({
    runtime: SYSTEM_RUNTIME,
    node,
    leaderCalls: { largeWrites: { execute: (_, send) => send() }, execute: () => answer(nodeId(1)) },
    transport: { call: (to) => answer(to) },
    metrics: new ConsensusMetrics('test'),
    tickMs: 1,
    maxOpenCalls: 100,
    maxOpenBytes: 100,
    leaderWaitMs,
    proposeTimeoutMs: 10_000,
    membershipTimeoutMs: 10_000,
  });
}

describe('a call', () => {
  test('is carried out on this node if it is the leader', async () => {
    expect(await router([{ leader: nodeId(1), outcome: done }]).execute(call)).toBe(done);
    expect([sent, appliedHere]).toEqual([[1], []]);
  });

  test('that another node carries out is answered once this node has applied it too', async () => {
    expect(await router([{ leader: nodeId(2), outcome: done }]).execute(call)).toBe(done);
    expect([sent, appliedHere]).toEqual([[2], [5]]);
  });

  test('waits for a leader, and follows a new one', async () => {
    const attempts = [
      { leader: null },
      { leader: nodeId(2), outcome: refused({ type: 'noLink', message: 'no connection' }) },
      { leader: nodeId(2), outcome: refused({ type: 'forwardToLeader', leader: nodeId(3) }) },
      { leader: nodeId(3), outcome: done },
    ];
    expect(await router(attempts).execute(call)).toBe(done);
    expect(sent).toEqual([2, 2, 3]);
  });

  test('without a ticket that the leader may have accepted is never repeated', async () => {
    const attempts = [
      { leader: nodeId(2), outcome: unknown },
      { leader: nodeId(3), outcome: done },
    ];
    expect(await router(attempts).execute({ type: 'transferLeader', to: null })).toBe(unknown);
    expect(sent).toEqual([2]);
  });

  test.each<CallError>([
    { type: 'overloaded' },
    { type: 'emptyMembership' },
    { type: 'inProgress', change: logId },
    { type: 'unreachable', message: 'node 4 does not answer' },
  ])('that the leader refuses as %j is not repeated', async (error) => {
    expect(await router([{ leader: nodeId(2), outcome: refused(error) }]).execute(call)).toEqual(
      refused(error),
    );
    expect(sent).toEqual([2]);
  });

  test('that this node has not applied yet is not answered as done', async () => {
    const lagging = router([{ leader: nodeId(2), outcome: done }], 10_000, Infinity, false);
    expect(await lagging.execute(call)).toMatchObject({
      type: 'unknown',
      message: expect.stringContaining('committed'),
    });
  });

  test('that arrives after the router was closed is refused, and an open one goes on', async () => {
    const closing = router([{ leader: null }, { leader: nodeId(2), outcome: done }]);
    const open = closing.execute(call);
    closing.close();
    expect(await closing.execute(call)).toEqual(refused({ type: 'stopping' }));
    expect(await open).toBe(done);
  });

  test('ends at once when this node stops', async () => {
    const outcome = await router([{ leader: null }], 10_000, 3).execute(call);
    expect(outcome).toEqual(refused({ type: 'stopping' }));
  });

  test('without a leader is refused after the time limit', async () => {
    const outcome = await router([{ leader: null }], 0).execute(call);
    expect(outcome).toEqual(refused({ type: 'forwardToLeader', leader: null }));
  });
});

test('calls are counted when they end, and a failed call is not open any more', async () => {
  const metrics = new ConsensusMetrics('test');
  const outcomes = [Promise.resolve(done), Promise.resolve(done), Promise.reject(new Error('broken'))];
  const calls = new CallRouter({
    runtime: SYSTEM_RUNTIME,
    node: {
      id: nodeId(1),
      isStopped: false,
      state: {
        role: 'leader',
        term: 1,
        leader: nodeId(1),
        caughtUp: true,
        isRemoved: false,
        refusal: null,
        waitsFor: null,
        lackOfSpace: null,
        stateLock: null,
        showsLastState: false,
        damage: null,
        quarantine: null,
      },
      watchForwarded,
      defersTimeouts: false,
      until: () => Promise.resolve(false),
      appliedHere: () => Promise.resolve(true),
    },
    leaderCalls: {
      largeWrites: { execute: (_, send) => send() },
      execute: () => outcomes.shift() ?? Promise.resolve(unknown),
    },
    transport: { call: () => Promise.resolve(unknown) },
    metrics,
    tickMs: 1,
    maxOpenCalls: 1,
    maxOpenBytes: 100,
    leaderWaitMs: 1,
    proposeTimeoutMs: 1_000,
    membershipTimeoutMs: 1_000,
  });
  const first = calls.execute(call);
  expect(calls.openCalls).toBe(1);
  expect(await calls.execute(call)).toEqual(refused({ type: 'overloaded' }));
  expect([await first, await calls.execute(call)]).toEqual([done, done]);
  await expect(calls.execute(call)).rejects.toThrow('broken');
  expect(calls.openCalls).toBe(0);
  expect(await calls.execute(call)).toBe(unknown);
  const lines = (await metrics.metrics()).split('\n');
  expect(lines).toContain('metad_calls_total{type="propose",outcome="done"} 2');
  expect(lines).toContain('metad_calls_total{type="propose",outcome="unknown"} 1');
});

test('the total size of open writes is limited, but a single write may be larger', async () => {
  const calls = router([{ leader: null }, { leader: nodeId(1), outcome: done }]);
  const write = (bytes: number) => calls.execute({ type: 'propose', command: new Uint8Array(bytes) });
  const large = write(1000);
  expect(await write(1)).toEqual(refused({ type: 'overloaded' }));
  expect(await large).toBe(done);
  const both = [write(60), write(40)];
  expect(await write(1)).toEqual(refused({ type: 'overloaded' }));
  expect(await Promise.all(both)).toEqual([done, done]);
});

test.for([
  [{ lackOfSpace: 'log.db' }, 'this node is falling behind, because its disk is full'],
  [{ stateLock: 'state.db' }, 'this node is falling behind, because its state database is locked'],
] as const)('a node with %o does not blame the quorum, and keeps other messages', async ([state, delay]) => {
  obstacle = state;
  const execute = (outcome: CallOutcome) => router([{ leader: nodeId(1), outcome }]).execute(call);
  expect(await execute({ type: 'unknown', message: TOO_LATE })).toEqual({ type: 'unknown', message: delay });
  expect(await execute(unknown)).toEqual({ type: 'unknown', message: `the link broke, and ${delay}` });
  expect(await execute(done)).toBe(done);
});
