import { execFile } from 'node:child_process';
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import promisedTimers from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import { SYSTEM_RUNTIME } from '../../../packages/cluster-api/src/process/runtime.ts';
import { Counter } from '../../../packages/raft-core/simulation/coverage.ts';
import { isLong, seeds } from '../../runner/effort.ts';
import { describeFailure } from '../play-seed.ts';
import { NODE_EVENTS } from './events.ts';
import { SCENARIOS, type Scenario } from './scenarios.ts';
import { simulate } from './simulation.ts';

/** `npm run simulate -- --layer node --seeds 10000` runs more seeds, on all cores. */
const SEEDS = seeds(isLong ? 1000 : 500);
/** The other seeds run only until each event has occurred. About one seed in sixty has the rarest. */
const MIN_SEEDS = isLong ? SEEDS.length : 30;

test('the production loop passes all checks, and meets every fault and path', async () => {
  const covered = new Counter(NODE_EVENTS);
  for (const [done, seed] of SEEDS.entries()) {
    if (done >= MIN_SEEDS && covered.missing().length === 0) break;
    const { failure, coverage } = await simulate({ seed });
    if (failure !== null)
      expect.fail(await describeFailure(seed, { layer: 'node', store: 'memory', ticks: null }));
    covered.add(coverage);
  }
  expect(covered.missing()).toEqual([]);
});

test.for(Object.keys(SCENARIOS) as Scenario[])('scenario: %s', async (scenario) => {
  for (const seed of seeds(isLong ? 50 : 3)) {
    const { failure, trace } = await simulate({ seed, scenario, trace: true });
    expect(failure, [`seed ${seed}`, ...trace.slice(-40)].join('\n')).toBeNull();
  }
});

describe('a seed', () => {
  test('produces the same trace twice, and in another process', async () => {
    const { trace } = await simulate({ seed: 7, trace: true });
    expect(trace.length).toBeGreaterThan(1000);
    expect((await simulate({ seed: 7, trace: true })).trace.join('\n')).toBe(trace.join('\n'));
    const args = [
      new URL('../main.ts', import.meta.url).pathname,
      '--layer',
      'node',
      '--seed',
      '7',
      '--trace',
    ];
    const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: 2 ** 26 });
    expect(stdout).toBe(`${trace.join('\n')}\nseed 7: no violation\n`);
  });

  test('runs alike with and without a trace, and unlike another seed', async () => {
    const counts = async (seed: number, trace: boolean) =>
      (await simulate({ seed, trace })).coverage.counts();
    const silent = await counts(5, false);
    expect(await counts(5, true)).toEqual(silent);
    expect(await counts(6, false)).not.toEqual(silent);
  });

  test('uses no real clock, timer or randomness', async () => {
    const callers = new Set<string>();
    const watch = (owner: object, ...names: string[]) => {
      for (const name of names) {
        const methods = owner as Record<string, (...args: unknown[]) => unknown>;
        const real = methods[name]?.bind(owner);
        vi.spyOn(methods, name).mockImplementation((...args) => {
          const caller = new Error().stack?.match(/packages\/[^/]+\/src\/[^:]+/);
          if (caller) callers.add(`${name} in ${caller[0]}`);
          return real?.(...args);
        });
      }
    };
    for (const owner of [globalThis, timers, promisedTimers])
      watch(owner, 'setTimeout', 'setInterval', 'setImmediate');
    watch(AbortSignal, 'timeout');
    watch(performance, 'now');
    watch(process.hrtime, 'bigint');
    watch(Date, 'now');
    watch(Math, 'random');
    watch(crypto, 'randomInt', 'randomBytes', 'randomUUID');
    syncBuiltinESMExports();
    try {
      const covered = new Counter(NODE_EVENTS);
      for (let seed = 1; seed <= 5 || covered.count('snapshot installed') === 0; seed += 1)
        covered.add((await simulate({ seed })).coverage);
      expect([...callers]).toEqual([]);
      // The watch does notice a call.
      SYSTEM_RUNTIME.random();
      SYSTEM_RUNTIME.soon(() => undefined);
      SYSTEM_RUNTIME.now();
      expect(callers.size).toBe(3);
    } finally {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    }
  });
});
