import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ThreadCalls } from '../../../src/api/worker/thread-calls.ts';

function connect() {
  const gate = Promise.withResolvers<void>();
  const offered = {
    echo: async (text: string) => text,
    echoLater: (text: string) => gate.promise.then(() => text),
    untilAborted: (_: null, signal?: AbortSignal) =>
      once(signal as AbortSignal, 'abort').then(() => 'aborted'),
  };
  const caller = new ThreadCalls<Record<string, never>, typeof offered>({}, (message) =>
    called.receive(message),
  );
  const called: ThreadCalls<typeof offered, Record<string, never>> = new ThreadCalls(offered, (message) =>
    caller.receive(message),
  );
  return { caller, gate };
}

const limit = { ms: 100, unanswered: (reason: string) => reason };

test('each call gets its own result, in any order', async () => {
  const { caller, gate } = connect();
  const first = caller.call('echoLater', 'first');
  expect(await caller.call('echo', 'second')).toBe('second');
  gate.resolve();
  expect(await first).toBe('first');
});

test("the caller's signal aborts the called function", async () => {
  const client = new AbortController();
  const result = connect().caller.call('untilAborted', null, { signal: client.signal });
  client.abort();
  expect(await result).toBe('aborted');
});

test('a call ends at its time limit', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const result = connect().caller.call('echoLater', 'late', { limit });
  vi.advanceTimersByTime(limit.ms);
  expect(await result).toBe('no answer within 100 ms');
});

test('only the calls with a limit are abandoned', async () => {
  const { caller, gate } = connect();
  const results = [caller.call('echoLater', 'one', { limit }), caller.call('echoLater', 'two')];
  caller.abandon('stopping');
  gate.resolve();
  expect(await Promise.all(results)).toEqual(['stopping', 'two']);
});
