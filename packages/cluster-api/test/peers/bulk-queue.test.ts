import { expect, test } from 'vitest';
import { EventQueue } from '../../../raft-core/simulation/event-queue.ts';
import { BulkQueue } from '../../src/peers/bulk-queue.ts';

const MIB = 1024 * 1024;
const PART = new Uint8Array(MIB);

/** Links in virtual time that share one line with an unlimited buffer. */
function lineOf(mbits: number, roundTripMs: number, links = 1) {
  const clock = new EventQueue();
  const line = { mbits, roundTripMs };
  let freeAt = 0;
  let result = { bytes: 0, longestWaitMs: 0 };
  const queues = Array.from({ length: links }, () => {
    const queue: BulkQueue = new BulkQueue({
      now: () => clock.now,
      maxFrameBytes: MIB,
      write: () => expect.unreachable(),
      writeFragment: ({ length }) => {
        freeAt = Math.max(freeAt, clock.now) + length / (line.mbits * 125);
        result.longestWaitMs = Math.max(result.longestWaitMs, freeAt - clock.now);
        clock.after(Math.ceil(freeAt - clock.now) + line.roundTripMs, () => {
          result.bytes += length;
          queue.confirm();
        });
      },
    });
    return queue;
  });
  /** Offers `load` times what the line can carry. Returns how long a heartbeat would have waited at most. */
  const run = (seconds: number, load = 1) => {
    const capacity = line.mbits * 125_000 * seconds;
    result = { bytes: 0, longestWaitMs: 0 };
    for (const queue of queues) while (queue.waitingBytes < load * capacity) queue.push([PART]);
    const end = clock.now + seconds * 1000;
    while (clock.maybeNext(end));
    return { usage: result.bytes / capacity, longestWaitMs: result.longestWaitMs };
  };
  return { line, run, queues };
}

test.for([
  [0.256, 1, 2],
  [2, 1, 1],
  [2, 30, 2],
  [2, 30, 4],
  [10, 30, 2],
  [100, 1, 8],
  [100, 100, 1],
  [100, 300, 1],
  [2, 300, 2],
  [100, 300, 4],
] as const)('fills %d Mbit/s at %i ms with %i links, and delays heartbeats little', ([mbits, ms, links]) => {
  const { usage, longestWaitMs } = lineOf(mbits, ms, links).run(120);
  expect(usage).toBeGreaterThan(0.85);
  expect(longestWaitMs).toBeLessThan(600);
});

test.for([20, 100, 300])('loses less than ten round trips of %i ms at the start', (ms) => {
  expect(lineOf(100, ms).run((50 * ms) / 1000).usage).toBeGreaterThan(0.8);
});

test('a new transfer does not pause for a measurement, whenever it starts', () => {
  const usages = Array.from({ length: 30 }, (_, second) => {
    const { run } = lineOf(100, 300);
    run(second, 0);
    return run(12).usage;
  });
  expect(Math.max(...usages) - Math.min(...usages)).toBeLessThan(0.01);
});

test.for([1, 100])(
  'fills the line again after its round trip has grown from %i ms during a transfer',
  (ms) => {
    const { line, run } = lineOf(20, ms);
    run(3);
    line.roundTripMs = 200;
    run(10);
    expect(run(20).usage).toBeGreaterThan(0.75);
  },
);

test('holds nothing back on a distant line that has spare capacity', () => {
  const {
    run,
    queues: [queue],
  } = lineOf(100, 100);
  const waiting = Array.from({ length: 1000 }, () => {
    run(0.02, 0);
    queue?.push([PART.subarray(0, 10_000)]);
    return queue?.waitingBytes;
  });
  expect(new Set(waiting.slice(100))).toEqual(new Set([0]));
});

test('after an idle time, a distant line carries 1 MiB in three bursts, and may still have become narrow', () => {
  const { line, run, queues } = lineOf(100, 300);
  run(8, 0.1);
  run(0.7, 0.01);
  expect(queues[0]?.waitingBytes).toBe(0);
  run(3, 0);
  line.mbits = 2;
  expect(run(10).longestWaitMs).toBeLessThan(900);
});

test('starts slowly after an idle time, in which the line may have become narrow', () => {
  const { line, run } = lineOf(1000, 1);
  run(2, 0.1);
  line.mbits = 2;
  expect(run(10).longestWaitMs).toBeLessThan(300);
});
