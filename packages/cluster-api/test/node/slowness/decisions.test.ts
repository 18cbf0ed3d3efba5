import { nodeId } from '@metad/raft-core';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decideTransfer,
  explain,
  faultOf,
  type LeaderSituation,
  NOT_SLOW,
  nextVerdict,
  nodesToAvoid,
  outrankedVoters,
  type TransferAttempt,
} from '../../../src/node/slowness/decisions.ts';

const disk = (ms: number) => ({ disk: ms, network: 0, process: 0 });
const voter = (id: number, ms: number, more = {}) => ({
  node: nodeId(id),
  delays: disk(ms),
  isSlow: false,
  canLead: true,
  priority: 0,
  isRateLimited: false,
  hasPassedProbation: true,
  ...more,
});
const at = (network: number, diskMs = 1, priority = 0) =>
  voter(2, 0, { delays: { disk: diskMs, network, process: 0 }, priority });
const times = (count: number, ms: number): number[] => Array(count).fill(ms);
const isSlowAfter = (own: number[], fastest: number) =>
  own.reduce((verdict, ms) => nextVerdict(verdict, voter(1, ms), [voter(2, fastest)]), NOT_SLOW).isSlow;

const policy = (accepts: (id: number) => boolean, failuresOf = (_id: number) => 0) => ({
  accepts,
  probation: { failuresOf },
});

const SLOW_LEADER: LeaderSituation = {
  now: 60_000,
  leadingSince: 0,
  lastAttempt: null,
  avoidsSlowLeader: true,
  own: voter(1, 200, { isSlow: true }),
  slowChecks: 7,
  voters: [voter(2, 9), voter(3, 2)],
  policy: policy(() => true),
};

test.for([
  ['a lasting delay', times(7, 200), 2, true],
  ['repeated short stalls', [...times(6, 900), 2, ...times(6, 900)], 2, false],
  ['a large factor of few milliseconds', times(50, 45), 1, false],
  ['a small factor of many milliseconds', times(50, 700), 200, false],
  ['a delay that falls just below the limit', [...times(7, 60), ...times(50, 40)], 2, true],
  ['a short recovery', [...times(7, 200), ...times(6, 2)], 2, true],
  ['a lasting recovery', [...times(7, 200), ...times(7, 2)], 2, false],
] as const)('the verdict after %s', ([, own, fastest, isSlow]) => {
  expect(isSlowAfter([...own], fastest)).toBe(isSlow);
});

test('two nodes are never both slow compared with each other', async () => {
  await fc.assert(
    fc.property(
      fc.nat(3000),
      fc.nat(3000),
      (a, b) => !(isSlowAfter(times(9, a), b) && isSlowAfter(times(9, b), a)),
    ),
  );
});

test('the cause is the delay that differs most, and a usual distance is not a fault', () => {
  const fastest = { disk: 400, network: 2, process: 0 };
  const distant = explain({ ...fastest, network: 300 }, fastest);
  expect(distant).toEqual({ cause: 'network', delayMs: 300, fastestMs: 2 });
  expect([at(300), at(400), at(300, 100)].map((own) => faultOf(own, [at(2)])?.cause)).toEqual([
    undefined,
    'network',
    'disk',
  ]);
});

test.for<[string, Partial<LeaderSituation>, number | undefined]>([
  ['chooses the fastest voter', {}, 3],
  ['skips a voter that cannot lead', { voters: [voter(2, 9), voter(3, 2, { canLead: false })] }, 2],
  ['skips a voter that the policy refuses', { policy: policy((id) => id !== 3) }, 2],
  [
    'avoids a voter that has failed',
    {
      policy: policy(
        () => true,
        (id) => id - 2,
      ),
    },
    2,
  ],
  [
    'ignores the priority of a voter on probation',
    { voters: [voter(2, 9, { priority: 5, hasPassedProbation: false }), voter(3, 2)] },
    3,
  ],
  ['stays if the voter has only just recovered', { voters: [voter(2, 2, { isSlow: true })] }, undefined],
  ['stays if the voter is not much faster', { voters: [voter(2, 60)] }, undefined],
  ['stays until its slowness is confirmed', { own: voter(1, 200) }, undefined],
  ['stays right after its election', { leadingSince: 56_000 }, undefined],
])('a slow leader %s', ([, changes, to]) => {
  expect(decideTransfer({ ...SLOW_LEADER, ...changes })?.to.node).toBe(to);
});

test.for([
  [1, undefined],
  [6, undefined],
  [7, 3],
] as const)('a recovering leader that seems slow for %i more checks transfers to %s', ([checks, to]) => {
  const { isSlow, slowChecks } = [...times(7, 200), ...times(5, 2), ...times(checks, 200)].reduce(
    (verdict, ms) => nextVerdict(verdict, voter(1, ms), SLOW_LEADER.voters),
    NOT_SLOW,
  );
  expect(isSlow).toBe(true);
  expect(decideTransfer({ ...SLOW_LEADER, slowChecks })?.to.node).toBe(to);
});

test('slow voters delay their campaigns only if a healthy voter can succeed the leader', () => {
  const voters = [voter(1, 1), voter(2, 60, { isSlow: true })];
  expect([...nodesToAvoid([...voters, voter(3, 1)], nodeId(1))]).toEqual([2]);
  expect([...nodesToAvoid([...voters, voter(3, 60, { isSlow: true })], nodeId(1))]).toEqual([]);
  expect([...nodesToAvoid([...voters, voter(3, 1, { canLead: false })], nodeId(1))]).toEqual([]);
});

test('the pause between attempts doubles up to eight minutes, and is reset after a calm time', () => {
  const seconds: number[] = [];
  let lastAttempt: TransferAttempt | null = null;
  for (let second = 10; second < 1500; second += 1) {
    const decision = decideTransfer({ ...SLOW_LEADER, now: second * 1000, lastAttempt });
    if (decision !== null) seconds.push(second);
    lastAttempt = decision?.attempt ?? lastAttempt;
  }
  expect(seconds).toEqual([10, 40, 100, 220, 460, 940, 1420]);
  expect(decideTransfer({ ...SLOW_LEADER, now: 3_000_000, lastAttempt })?.attempt.pauseMs).toBe(30_000);
});

test.for([
  ['a distant voter', at(300), at(30), true],
  ['a distant voter with a higher priority', at(300, 1, 1), at(30), false],
  ['a preferred voter with a slow link', at(800, 1, 1), at(30), true],
  ['a preferred voter with a slow disk, among distant voters', at(100, 200, 1), at(100), true],
  ['a voter whose disk costs less than the distance of the other voter', at(30, 100), at(300), false],
] as const)('whether %s is slow', ([, own, other, isSlow]) => {
  expect(times(7, 0).reduce((last) => nextVerdict(last, own, [other]), NOT_SLOW).isSlow).toBe(isSlow);
});

const preferred = (more = {}) => ({ ...at(300, 1, 5), ...more });

test.for<[string, Partial<LeaderSituation>, number | undefined]>([
  ['transfers to a distant voter with a higher priority', {}, 2],
  ['does so without avoid_slow_leader, too', { avoidsSlowLeader: false }, 2],
  ['chooses the highest priority', { voters: [voter(3, 1, { priority: 4 }), preferred()] }, 2],
  ['stays at an equal priority', { own: voter(1, 1, { priority: 5 }) }, undefined],
  ['stays during its pause', { lastAttempt: { at: 50_000, pauseMs: 30_000 } }, undefined],
  ['skips a slow voter', { voters: [preferred({ isSlow: true })] }, undefined],
  ['skips a voter that is becoming slow', { voters: [at(1, 200, 5)] }, undefined],
  ['skips a voter that the policy refuses', { policy: policy(() => false) }, undefined],
  ['skips a voter that could not transfer back', { voters: [preferred({ isRateLimited: true })] }, undefined],
])('a healthy leader %s', ([, changes, to]) => {
  expect(
    decideTransfer({ ...SLOW_LEADER, own: voter(1, 1), voters: [preferred()], ...changes })?.to.node,
  ).toBe(to);
});

test('a stopping leader passes over voters with a lower priority than a healthy voter', () => {
  expect(outrankedVoters([preferred(), voter(3, 1)])).toEqual([3]);
  expect(outrankedVoters([preferred({ isSlow: true }), voter(3, 1)])).toEqual([]);
});

test('with constant delays, the leadership never returns to a voter that has given it away', async () => {
  const ms = fc.constantFrom(1, 30, 60, 150, 300, 400, 900);
  const clusters = fc.array(fc.tuple(ms, ms, fc.nat(2)), { minLength: 2, maxLength: 5 });
  await fc.assert(
    fc.property(clusters, (figures) => {
      const measured = figures.map((one, index) => ({ ...at(...one), node: nodeId(index + 1) }));
      const all = measured.map((one) => ({
        ...one,
        isSlow: nextVerdict(NOT_SLOW, one, measured).contradictingChecks > 0,
      }));
      const leaders: number[] = [];
      for (let own = all[0]; own !== undefined;) {
        expect(leaders).not.toContain(own.node);
        leaders.push(own.node);
        own = decideTransfer({ ...SLOW_LEADER, own, voters: all.filter((one) => one !== own) })?.to;
      }
    }),
  );
});
