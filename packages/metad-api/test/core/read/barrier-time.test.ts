import { expect, test, vi } from 'vitest';
import { BarrierTime } from '../../../src/core/read/barrier-time.ts';
import { ManualClock, settle, TestNode } from '../../support/test-node.ts';

function start() {
  const clock = new ManualClock();
  const time = new BarrierTime(clock);
  const run = (ms: number) => {
    for (let passed = 0; passed < ms; passed += 10) clock.advance(10);
  };
  /** Runs one probe a second with these durations, and returns the barrier time after each. Null never passes. */
  const probe = (...durations: (number | null)[]) =>
    durations.map((ms) => {
      const notePassed = time.begin();
      run(ms ?? 0);
      if (ms !== null) notePassed();
      run(1000 - (ms ?? 0));
      return time.ms;
    });
  probe(10, 10, 10, 10, 10);
  return { clock, time, run, probe };
}

test('the barrier time follows a lasting change in both directions', () => {
  expect(start().probe(800, 800, 800, 10, 10, 10)).toEqual([10, 10, 800, 800, 800, 10]);
});

test('barriers that have not passed count with their age', () => {
  expect(start().probe(null, null, null, null, null)).toEqual([10, 10, 10, 2000, 3000]);
});

test('a single long pause does not change the barrier time', () => {
  const { clock, probe } = start();
  clock.advance(4000);
  expect(probe(500, 10, 10)).toEqual([10, 10, 10]);
});

test('a starved process is slow even if all its probes pass between the pauses', () => {
  const { clock, time, run } = start();
  for (let cycle = 0; cycle < 10; cycle += 1) {
    clock.advance(400);
    if (cycle % 2 === 0) time.begin()();
    run(100);
  }
  expect(time.ms).toBe(123);
});

test('/current considers the barrier time only with max_delay_ms', async () => {
  const node = new TestNode({}, { staleAfterMs: 5000 });
  const get = (query: string) => node.manage('GET', `/current${query}`);
  expect((await get('?max_delay_ms=100')).status).toBe(200);
  vi.spyOn(node.replica, 'readBarrier').mockReturnValue(new Promise(() => undefined));
  // This clock runs every timer at each step.
  for (let step = 0; step < 6; step += 1) node.clock.advance(50);
  await settle();
  expect((await get('')).status).toBe(200);
  expect((await get('?max_delay_ms=150')).status).toBe(200);
  const slow = await get('?max_delay_ms=100');
  expect(slow.status).toBe(503);
  expect(await slow.json()).toMatchObject({
    reasons: ['this node is slow: it needs 150 ms to confirm that its data is up to date'],
  });
  for (const bad of ['0', '-1', '0.1', '60001', '1s'])
    expect((await get(`?max_delay_ms=${bad}`)).status).toBe(400);
});
