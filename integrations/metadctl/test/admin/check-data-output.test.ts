import type { ClusterStatus, ComparedNode, Comparison } from '@metad/metad-api/client';
import { expect, test } from 'vitest';
import { viewOf } from '../../../operator-shared/src/cluster-view.ts';
import { findDataFault } from '../../../operator-shared/src/comparisons.ts';
import {
  type Checked,
  conclude,
  tableOf,
  wasRepairedBetween,
  whyNotTrusted,
} from '../../src/admin/check-data-output.ts';

// Nodes 1 to 3 vote, 4 is a learner, and 5 is an invited learner.

const IDS = [1, 2, 3, 4, 5];
const byId = <T>(value: (id: number) => T) => Object.fromEntries(IDS.map((id) => [id, value(id)]));

/** `hashes` has a letter for each node: `-` if it is absent, and `!` if it is corrupt. `a` is right, if any is. */
function checked(
  result: Comparison['result'],
  hashes: string,
  reports: Record<number, object> = {},
): Checked {
  const nodes = byId((id): ComparedNode => {
    const hash = hashes[id - 1] ?? '-';
    const decided = hash === 'a' ? 'agrees' : 'outvoted';
    const verdict = result === 'disputed' ? result : result === 'incomplete' ? 'unconfirmed' : decided;
    return {
      verdict: hash === '-' ? 'absent' : verdict,
      hash: /\w/.test(hash) ? hash : null,
      unconfirmed_copy_of: null,
    };
  });
  const comparison = { index: 7, time: '2027-01-31T09:30:00Z', trusted: null, result, nodes };
  const statusOf = (id: number): Partial<ClusterStatus> => ({
    id,
    release: '0.12.0',
    damage: null,
    stuck_threads: [],
    state: ['Leader', 'Follower', 'Follower'][id - 1] ?? 'Learner',
    membership_config: { membership: { configs: [[1, 2, 3]], nodes: byId(() => ({ addr: '' })) } },
    links: byId(() => true),
    invited: { 5: { invitation: 'abc', admits: true, absent_ms: null, remove_after_ms: null } },
    comparison,
    ...reports[id],
  });
  const view = viewOf(statusOf(1) as ClusterStatus, IDS.slice(1).map(statusOf) as ClusterStatus[]);
  return { comparison, view, isFromVoter: true };
}

test.each<[Comparison['result'], string, number, RegExp]>([
  ['equal', 'aaaaa', 0, /^all 5 nodes have the same data$/],
  ['equal', 'aa-aa', 5, /^node 1, node 2, node 4, node 5 have the same data; not compared: node 3$/],
  ['equal', 'aaa-a', 5, /not compared: node 4$/],
  ['equal', 'aaaa-', 0, /not compared: node 5$/],
  ['outvoted', 'aabaa', 1, /; different data on node 3\. .*check health/],
  ['outvoted', 'aaa!a', 1, /different data on node 4/],
  ['outvoted', 'aaaab', 0, /different data on node 5$/],
  ['disputed', 'abcaa', 1, /"Nodes have different data"/],
  ['disputed', '!!!!!', 1, /"A corrupt state"/],
  ['disputed', '!a!aa', 1, /run metadctl check data --trust 2,/],
  ['disputed', '!abaa', 1, /"Nodes have different data"/],
  ['disputed', 'a--ab', 5, /^too few voters/],
  ['incomplete', 'a--aa', 5, /^too few voters can confirm the data; not compared: node 2, node 3$/],
])('%s with the hashes %s exits with %i, and health agrees', (result, hashes, exitCode, text) => {
  const one = checked(result, hashes);
  expect(conclude(one)).toEqual({ exitCode, text: expect.stringMatching(text) });
  expect(findDataFault(one.view) !== null).toBe(exitCode === 1);
});

test('a node that waits for its repair fails the check, and its row says why', () => {
  const one = checked('equal', 'aa-aa', { 3: { damage: 'its rows differ\u001b' } });
  expect(conclude(one).exitCode).toBe(1);
  expect(tableOf(one)).toMatch(/^3 +follower +absent +- +its rows differ\\u\{1b\}$/m);
});

test('a member in quarantine fails the check, unless it is an invited learner', () => {
  expect(conclude(checked('equal', 'aa-aa', { 3: { state: 'Shutdown' } }))).toEqual({
    exitCode: 1,
    text: expect.stringContaining('In quarantine: node 3;'),
  });
  expect(conclude(checked('equal', 'aaaa-', { 5: { state: 'Shutdown' } })).exitCode).toBe(0);
});

test.each<[Comparison['result'], string, object, string | null]>([
  ['disputed', 'abcaa', {}, null],
  ['disputed', 'ab!aa', {}, 'its state database is corrupt'],
  ['outvoted', 'aabaa', {}, 'its data differs from the data of a majority of the voters'],
  ['disputed', 'ab-aa', {}, 'it has not reported a hash of its data'],
  ['disputed', 'ab-aa', { damage: 'its rows differ' }, 'it is waiting for a repair: its rows differ'],
  ['disputed', 'ab-aa', { state: 'Shutdown' }, 'it is in quarantine'],
])('%s with the hashes %s and the status %j: why node 3 is not trusted', (result, hashes, report, why) => {
  expect(whyNotTrusted(checked(result, hashes, { 3: report }), 3)).toBe(why);
});

test('a repair between two comparisons is noticed, and an earlier one is not', () => {
  const repairedAt = (time: string) => checked('equal', 'aaaaa', { 2: { last_repair: { time } } });
  expect(wasRepairedBetween(checked('disputed', 'abcaa'), repairedAt('noon'), 2)).toBe(true);
  expect(wasRepairedBetween(repairedAt('dawn'), repairedAt('noon'), 2)).toBe(true);
  expect(wasRepairedBetween(repairedAt('noon'), repairedAt('noon'), 2)).toBe(false);
  expect(wasRepairedBetween(repairedAt('dawn'), repairedAt('noon'), 1)).toBe(false);
});

test('a row says that a node is corrupt, or that a learner has no hash of another one', () => {
  const table = tableOf({ ...checked('outvoted', 'aa!a-'), isFromVoter: false });
  expect(table).toMatch(/^3 +follower +outvoted +- +its state database is corrupt$/m);
  expect(table).toMatch(/^5 +learner +absent +- +learners report their hashes only to voters/m);
});
