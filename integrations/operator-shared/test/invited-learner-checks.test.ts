import type { ClusterStatus, Silence } from '@metad/metad-api/client';
import { expect, test } from 'vitest';
import { formatStatus } from '../../metadctl/src/admin/status-output.ts';
import { type ClusterView, viewOf } from '../src/cluster-view.ts';
import { testCluster, warningsOf } from '../src/health.ts';
import { isCatchingUp } from '../src/invited-learner-checks.ts';
import { formatSpan } from '../src/text.ts';

// What operators see of invited learners. Node 1 leads, 2 and 3 follow, and 4 is a learner that was added by hand.

const VOTERS = [1, 2, 3];
const TRUSTED = [...VOTERS, 4];
const FIRST = 100_000_001;
const [LAST_INDEX, NOW, DAY_MS] = [50_000, 1e18, 86_400_000];

interface Situation {
  readonly asked?: number;
  readonly count?: number;
  /** How many of the learners, from the first on, have the problem. Default: 1. */
  readonly affected?: number;
  readonly isAbsent?: true;
  readonly noAnswer?: Silence;
  readonly report?: Partial<ClusterStatus>;
  /** Their last log entry, as the leader knows it. */
  readonly matched?: number;
  readonly removeAfterMs?: number | null;
  readonly isLeaderDown?: true;
}

function byId<T>(ids: readonly number[], value: (id: number) => T): Record<string, T> {
  return Object.fromEntries(ids.map((id) => [id, value(id)]));
}

function see(situation: Situation): ClusterView {
  const { asked = 1, count = 2, affected = 1, matched = LAST_INDEX, removeAfterMs = DAY_MS } = situation;
  const invited = Array.from({ length: count }, (_, at) => FIRST + at);
  const all = [...TRUSTED, ...invited];
  const isAffected = (id: number) => id >= FIRST && id < FIRST + affected;
  const isAbsent = (id: number) => isAffected(id) && situation.isAbsent === true;
  const noAnswerOf = (id: number): Silence | undefined => {
    if (id < FIRST) return id === 1 && situation.isLeaderDown ? { cause: 'down' } : undefined;
    if (asked === 4 || isAbsent(id)) return { cause: 'noLink' };
    return isAffected(id) ? situation.noAnswer : undefined;
  };
  const peersOf = (id: number) =>
    (id >= FIRST ? VOTERS : id === 4 ? TRUSTED : all).filter((one) => one !== id);
  const statusOf = (id: number) =>
    ({
      id,
      state: ['Leader', 'Follower', 'Follower'][id - 1] ?? 'Learner',
      current_term: 2,
      current_leader: 1,
      last_log_index: LAST_INDEX,
      last_applied: { index: LAST_INDEX },
      release: '0.12.0',
      feature_level: 10,
      damage: null,
      stuck_threads: [],
      overloaded: [],
      expiries: [],
      delays_ms: { disk: 1, network: 1, process: 0 },
      round_trips_ms: {},
      timeouts_ms: { election_timeout: 1000, propose_timeout: 5000 },
      membership_config: {
        membership: { configs: [VOTERS], nodes: byId(all, (one) => ({ addr: `n${one}` })) },
      },
      links: byId(peersOf(id), (peer) => !isAbsent(peer)),
      replication: id === 1 ? byId(all, (one) => ({ index: isAffected(one) ? matched : LAST_INDEX })) : null,
      heartbeat: id === 1 ? byId(all, () => NOW) : null,
      fault_tolerance: 1,
      disk_free_bytes: 1024,
      stale: false,
      silent: byId(all, noAnswerOf),
      invited: byId(invited, (one) => ({
        invitation: 'abc',
        admits: true,
        absent_ms: isAbsent(one) && id !== 4 ? 300_000 : null,
        remove_after_ms: removeAfterMs,
      })),
      ...(isAffected(id) && situation.report),
    }) as ClusterStatus;
  return viewOf(statusOf(asked), all.filter((id) => id !== asked && !noAnswerOf(id)).map(statusOf));
}

/** The failed tests and the warnings. */
function findings(situation: Situation): string[] {
  const view = see(situation);
  return [...testCluster(view).filter(({ passed }) => !passed), ...warningsOf(view)].map(
    ({ test, passed, fault }) => `${passed ? 'warning' : 'FAILED'} ${test}: ${fault}`,
  );
}

function isAwaited(situation: Situation): boolean {
  const view = see(situation);
  return view.invited.some((learner) => isCatchingUp(learner, view));
}

function table(situation: Situation, showsAll = false): string[] {
  return formatStatus(see(situation), { output: 'table', showsAll, isWorking: false })
    .split('\n')
    .filter((line) => !line.startsWith('last comparison'));
}

const BEHIND = { last_applied: { index: 1 } };
const NO_STATUS = 'connected, but without a valid status';

test.each(TRUSTED)('node %i finds nothing wrong with 100 learners that are well', (asked) => {
  expect(findings({ asked, count: 100 })).toEqual([]);
  expect(isAwaited({ asked, count: 100 })).toBe(false);
});

test.each<[string, Situation, isAwaited: boolean]>([
  ['absent', { isAbsent: true, matched: 0 }, false],
  ['absent', { isAbsent: true, matched: 0, asked: 2 }, false],
  ['absent', { isAbsent: true, matched: 0, asked: 4 }, false],
  [NO_STATUS, { noAnswer: { cause: 'timeout' }, matched: 0 }, false],
  [NO_STATUS, { noAnswer: { cause: 'failed', detail: 'its status is malformed' } }, false],
  ['damaged', { report: { damage: 'its rows differ', stale: true } }, false],
  [
    'repaired in the last day',
    { report: { last_repair: { time: new Date().toISOString(), reason: '', kept_file: null } } },
    false,
  ],
  ['with a stuck thread', { report: { stuck_threads: ['http'], stale: true } }, false],
  ['with a full or failing disk', { report: { disk_short: true, ...BEHIND } }, false],
  ['with a full or failing disk', { report: { sync_fault: 'hangs', stale: true } }, false],
  ['stale', { report: { stale: true } }, true],
  ['far behind', { report: BEHIND }, true],
  ['far behind', { matched: 1, asked: 4 }, true],
  ['on a different release from the voters', { report: { release: '9.9.9' } }, false],
  [
    'with invalid configuration files that would prevent a restart',
    { report: { config_invalid: true } },
    false,
  ],
  ['slow', { report: { slow: { cause: 'disk', delay_ms: 800, fastest_ms: 2 } } }, false],
  ['overloaded', { report: { overloaded: ['read'] } }, false],
  ['with a wrong clock', { report: { clock_skew_ms: -60_000 } }, false],
  ['with dropped log lines', { report: { dropped_log_lines: 3 } }, false],
])('a learner that is %s is one warning: %j', (name, situation, awaited) => {
  expect(findings(situation)).toEqual([`warning learners: 1 of 2 invited learners ${name}: node ${FIRST}`]);
  expect(isAwaited(situation)).toBe(awaited);
});

test('another problem does not hide that the certificate of a learner expires', () => {
  const expiries = [{ kind: 'certificate', name: 'tls_cert', left_ms: DAY_MS }] as const;
  const warning = `warning learners: 1 of 2 invited learners with a certificate that expires soon or has expired: node ${FIRST}`;
  expect(findings({ report: { expiries } })).toEqual([warning]);
  expect(findings({ report: { expiries, dropped_log_lines: 3 } })).toEqual([
    expect.stringContaining('with dropped log lines'),
    warning,
  ]);
});

test('a learner that only the asked follower misses is not absent', () => {
  const situation: Situation = { asked: 2, noAnswer: { cause: 'noLink' } };
  expect(findings(situation)).toEqual([]);
  expect(table(situation)[5]).toMatch(
    / not connected to node 2; query the leader for the status of this learner$/,
  );
});

test.each([2, 4])('without the leader, node %i takes the word of a voter', (asked) => {
  const { invited } = see({ asked, isAbsent: true, isLeaderDown: true });
  expect(invited.map(({ isAbsent, absentMs }) => [isAbsent, absentMs])).toEqual([
    [true, 300_000],
    [false, null],
  ]);
});

test('many absent learners are one short warning', () => {
  expect(findings({ count: 100, affected: 90, isAbsent: true })).toEqual([
    expect.stringMatching(
      /^warning learners: 90 of 100 invited learners absent: (node \d+,? ){7}and 83 more$/,
    ),
  ]);
});

test.each([
  [DAY_MS, 'removal in 23h 55m'],
  [60_000, 'removal is due'],
  [null, 'no automatic removal'],
])('the row of an absent learner says when it is removed after %s ms', (removeAfterMs, text) => {
  expect(table({ isAbsent: true, removeAfterMs })[5]).toMatch(
    new RegExp(`^${FIRST} .* absent for 5m, ${text}$`),
  );
});

test('status has a row for each of 10 learners, and beyond that for at most 10 unwell ones', () => {
  const rows = (lines: string[]) => lines.filter((line) => /^\d{9} /.test(line)).length;
  expect(table({ count: 10 })).toHaveLength(15);
  expect(table({ count: 11 }).slice(5)).toEqual([
    '11 invited learners: 11 healthy; --all shows the 11 omitted from this table',
  ]);
  expect(rows(table({ count: 100, affected: 3, isAbsent: true }))).toBe(3);
  const many: Situation = { count: 100, affected: 40, isAbsent: true };
  expect(rows(table(many))).toBe(10);
  expect(table(many).at(-1)).toBe(
    '100 invited learners: 60 healthy, 40 absent; --all shows the 90 omitted from this table',
  );
  expect(table(many, true)).toHaveLength(105);
});

test('the JSON form has all learners, with their invitation', () => {
  const view = see({ count: 100, isAbsent: true });
  const { members } = JSON.parse(formatStatus(view, { output: 'json', showsAll: false, isWorking: true }));
  expect(members).toHaveLength(104);
  expect(members[3]).not.toHaveProperty('invitation');
  expect(members[4]).toMatchObject({
    id: FIRST,
    invitation: 'abc',
    absent: true,
    absent_ms: 300_000,
    connected: false,
  });
});

test('a length of time has at most two units', () => {
  expect([0, 59_999, 60_000, 36_000_000, 3_660_000, DAY_MS, 1.51 * DAY_MS].map(formatSpan)).toEqual([
    '0s',
    '59s',
    '1m',
    '10h',
    '1h 1m',
    '1d',
    '1d 12h',
  ]);
});
