import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { classifyProblem, done } from '../../src/client/answer.ts';
import { type CallPlan, call } from '../../src/client/call.ts';
import { Connection } from '../../src/client/connection.ts';
import type { NodeAnswer } from '../../src/client/exchange.ts';
import { pause, type RingNode } from '../../src/client/node-ring.ts';
import { Probes } from '../../src/client/probes.ts';

// When a call leaves a node, in virtual time. test/e2e/failures/endpoints.test.ts has real nodes.

const NEVER = 1e9;

interface Behaviour {
  /** How long the request takes, and its status. */
  readonly ms?: number;
  readonly status?: number;
  /** The same for a probe. */
  readonly probeMs?: number;
  readonly probeStatus?: number;
  /** Whether the node answers no probe once it has the request. */
  readonly isBlocked?: boolean;
}

const HUNG: Behaviour = { ms: NEVER, probeMs: NEVER };
const STALE: Behaviour = { ms: 5000, status: 503, probeStatus: 503 };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Writes to nodes with these behaviours. Returns the indices of the nodes that got the request, and the outcome. */
async function write(
  nodes: readonly Behaviour[],
  { timeoutMs = 20_000, ...plan }: Partial<CallPlan<string>> = {},
) {
  const endpoints = nodes.map((_, index) => `http://127.0.0.1/${index}`);
  const connection = new Connection({ endpoints, startAt: 'first' }, null, 'manage');
  const indexOf = ({ url }: RingNode) => endpoints.indexOf(url.href);
  const answer = (status: number): NodeAnswer => ({ type: 'answer', status, headers: {}, text: '' });
  const timedOut = {
    type: 'failed',
    reason: 'late',
    cause: null,
    mayHaveArrived: true,
    wasIdleClose: false,
  } as const;
  const asked: number[] = [];
  vi.spyOn(connection, 'ask').mockImplementation(
    async ({ timeLimitMs }, signal, node = connection.current) => {
      const { ms = 0, status = 200 } = nodes[indexOf(node)] ?? {};
      asked.push(indexOf(node));
      await pause(Math.min(ms, timeLimitMs), connection.signals(signal));
      return { node, result: ms > timeLimitMs ? timedOut : answer(status) };
    },
  );
  const probes = new Probes('manage', async (node, { timeLimitMs }) => {
    const { probeMs = 0, probeStatus = 200, isBlocked } = nodes[indexOf(node)] ?? {};
    const ms = isBlocked && asked.includes(indexOf(node)) ? NEVER : probeMs;
    await pause(Math.min(ms, timeLimitMs), []);
    return ms > timeLimitMs ? timedOut : answer(probeStatus);
  });
  const outcome = call(Object.assign(connection, { probes }), {
    outgoing: { method: 'PUT', target: '/v1/data', headers: {}, timeLimitMs: timeoutMs },
    isWrite: true,
    ...plan,
    timeoutMs,
    signal: undefined,
    classify: (result) => (result.status === 200 ? done('done') : classifyProblem<string>(result)),
  }).catch(({ kind, mayHaveApplied }) =>
    mayHaveApplied && kind !== 'unknownOutcome' ? `${kind}, in doubt` : kind,
  );
  await vi.advanceTimersByTimeAsync(timeoutMs + 10_000);
  expect(vi.getTimerCount(), 'timers that outlive the call').toBe(0);
  return [asked, await outcome];
}

describe('a hung node', () => {
  test.each([1000, 20_000, 600_000])('is left within a time limit of %i ms', async (timeoutMs) => {
    expect(await write([HUNG, {}], { timeoutMs })).toEqual([[0, 1], 'done']);
  });

  test('is left for a current node, past other bad ones', async () => {
    expect(await write([HUNG, HUNG, STALE, { probeMs: 100 }])).toEqual([[0, 3], 'done']);
  });

  test('is left if it only answers that it is stale', async () => {
    expect(await write([{ ms: NEVER, probeStatus: 503 }, {}])).toEqual([[0, 1], 'done']);
  });

  test('gets no request if the call chooses its node', async () => {
    expect(await write([HUNG, STALE, {}], { choosesNode: true })).toEqual([[2], 'done']);
  });
});

describe('a guarded write', () => {
  const guarded = (refused?: number) => ({
    choosesNode: true,
    async guard({ pathname }: URL) {
      if (pathname === `/${refused}`) throw { kind: 'refused by the guard' };
    },
  });

  test('does not go to a hung node after a failure either', async () => {
    expect(await write([{ status: 503 }, HUNG, {}], guarded())).toEqual([[0, 2], 'done']);
  });

  test('does not go to a node that the guard refuses', async () => {
    expect(await write([{ status: 503 }, {}], guarded(1))).toEqual([[0], 'refused by the guard']);
    expect(
      await write([{ status: 401, probeStatus: 503 }, {}], { ...guarded(1), choosesNode: false }),
    ).toEqual([[0], 'refused by the guard']);
  });

  test('keeps its unknown outcome if the guard refuses the next node', async () => {
    expect(await write([{ status: 504 }, {}], guarded(1))).toEqual([[0], 'unknownOutcome']);
  });
});

describe('a slow write without a key', () => {
  test('is sent once while its node passes the probes', async () => {
    const busy = { ms: 500_000, probeMs: 2000 };
    expect(await write([busy, {}], { timeoutMs: 600_000 })).toEqual([[0], 'done']);
  });

  test('is sent once if no other node is better', async () => {
    expect(await write([{ ms: 15_000, probeStatus: 503 }, STALE, HUNG])).toEqual([[0], 'done']);
  });

  test('that blocks each node is repeated only once', async () => {
    const blocked = { ms: 12_000, isBlocked: true };
    expect(await write([blocked, blocked, blocked])).toEqual([[0, 1], 'done']);
  });
});

describe('a node that answers only its probes', () => {
  const MUTE = { ms: NEVER };
  const keyed = (timeoutMs = 20_000) => ({
    timeoutMs,
    outgoing: {
      method: 'PUT',
      target: '/v1/data',
      headers: { 'idempotency-key': 'k' },
      timeLimitMs: timeoutMs,
    },
  });

  test.each([1000, 20_000, 600_000])('does not use up a time limit of %i ms', async (timeoutMs) => {
    expect(await write([MUTE, HUNG, {}], keyed(timeoutMs))).toEqual([[0, 2], 'done']);
    expect(await write([MUTE, {}], { timeoutMs, isWrite: false })).toEqual([[0, 1], 'done']);
  });

  test('keeps the request, because it may only be slow', async () => {
    const slow = { ms: 15_000 };
    expect(await write([slow, slow], keyed())).toEqual([[0, 1], 'done']);
    expect(await write([slow, { status: 503 }], keyed())).toEqual([[0, 1], 'done']);
  });

  test('may still apply a write that the second node refuses', async () => {
    expect(await write([MUTE, { status: 412 }], keyed())).toEqual([[0, 1], 'preconditionFailed, in doubt']);
  });

  test('does not send the write to a node that the guard refuses', async () => {
    const guard = async ({ pathname }: URL) => expect(pathname).toBe('/0');
    expect(await write([{ ms: 15_000 }, {}], { ...keyed(), guard })).toEqual([[0], 'done']);
  });
});

describe('a denial', () => {
  const WIPED = { status: 401, probeStatus: 503 };

  test('of a current node is final', async () => {
    expect(await write([{ status: 401 }, {}])).toEqual([[0], 'forbidden']);
  });

  test('of another node is checked at a current one', async () => {
    expect(await write([WIPED, HUNG, {}])).toEqual([[0, 2], 'done']);
    expect(await write([WIPED, { status: 403 }, {}])).toEqual([[0, 1], 'forbidden']);
  });

  test('is final if no node accepts the sender', async () => {
    expect(await write([WIPED, WIPED, WIPED])).toEqual([[0, 1, 2], 'forbidden']);
  });

  test('does not hide that the nodes that may accept the sender are down', async () => {
    expect((await write([WIPED, HUNG, WIPED]))[1]).not.toBe('forbidden');
  });

  test('does not hide a lost quorum', async () => {
    expect((await write([WIPED, { ...STALE, ms: 0 }]))[1]).toBe('unavailable');
  });
});
