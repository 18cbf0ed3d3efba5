import { expect, test } from 'vitest';
import { DelayMeter } from '../../../src/node/slowness/delay-meter.ts';

function setUp() {
  const clock = { time: 0, now: () => clock.time };
  const meter = new DelayMeter(clock);
  const disks: number[] = [];
  const run = (ms: number, tickMs = 100) => {
    for (let left = ms; left > 0; left -= tickMs) {
      clock.time += tickMs;
      meter.tick();
      if (meter.msSinceSample >= 500) meter.sample(0);
      disks.push(meter.delays.disk);
    }
  };
  const sync = (ms: number, tickMs?: number) => {
    const finish = meter.startSync();
    run(ms, tickMs);
    finish();
  };
  run(5000);
  return { clock, meter, run, sync, disks };
}

test('one slow sync leaves no trace, even if no other follows', () => {
  const { run, sync, disks } = setUp();
  sync(1400);
  run(10_000);
  expect(Math.max(...disks)).toBe(0);
});

test('rare syncs that are all slow are noticed', () => {
  const { meter, run, sync } = setUp();
  for (let round = 0; round < 4; round += 1) {
    sync(200);
    run(800);
  }
  expect(meter.delays).toEqual({ disk: 200, network: 0, process: 0 });
});

test('a disk on which two of five syncs are slow is noticed all the time, until it recovers', () => {
  const { meter, run, sync, disks } = setUp();
  for (let round = 0; round < 60; round += 1) {
    sync(round < 50 && [0, 2].includes(round % 5) ? 600 : 0);
    run(800);
  }
  expect(Math.min(...disks.slice(250, 550))).toBeGreaterThan(100);
  expect(meter.delays.disk).toBe(0);
});

test('a sync that hangs is noticed', () => {
  const { meter, run } = setUp();
  meter.startSync();
  run(5000);
  expect(meter.delays.disk).toBe(3500);
});

test('pauses are charged to the process, except for at most one tick', () => {
  const { clock, meter, sync } = setUp();
  for (let round = 0; round < 8; round += 1) sync(500, 500);
  expect(meter.delays).toEqual({ disk: 100, network: 0, process: 320 });
  const sentAt = clock.time;
  clock.time += 500;
  expect(meter.roundTripMs(sentAt)).toBe(100);
  meter.tick();
  expect(meter.roundTripMs(sentAt)).toBe(100);
});

test('one long pause is ignored, but one every two seconds is noticed', () => {
  const { meter, run } = setUp();
  const delays = Array.from({ length: 6 }, () => {
    run(800, 800);
    run(1200);
    return meter.delays.process;
  });
  expect(delays[0]).toBe(0);
  expect(Math.min(...delays.slice(1))).toBeGreaterThan(50);
});
