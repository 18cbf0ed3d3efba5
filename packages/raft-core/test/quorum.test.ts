import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type NodeId, nodeId } from '../src/ids.ts';
import { type Configs, majority, reachedByQuorum, type VoteResult, voteResult } from '../src/quorum.ts';

const configsOf = (configs: readonly (readonly number[])[]): Configs => configs.map((one) => one.map(nodeId));

describe('committed index', () => {
  const table: { configs: number[][]; matched: Record<number, number>; expected: number }[] = [
    { configs: [[1]], matched: { 1: 7 }, expected: 7 },
    { configs: [[1]], matched: {}, expected: 0 },
    { configs: [[1, 2]], matched: { 1: 7, 2: 5 }, expected: 5 },
    { configs: [[1, 2, 3]], matched: { 1: 7, 2: 5, 3: 6 }, expected: 6 },
    { configs: [[1, 2, 3]], matched: { 1: 7 }, expected: 0 },
    { configs: [[1, 2, 3, 4]], matched: { 1: 9, 2: 9, 3: 4, 4: 1 }, expected: 4 },
    { configs: [[1, 2, 3, 4, 5]], matched: { 1: 9, 2: 8, 3: 7, 4: 6, 5: 5 }, expected: 7 },
    { configs: [[1, 2, 3], [4]], matched: { 1: 9, 2: 9, 3: 9, 4: 2 }, expected: 2 },
    { configs: [[1, 2, 3], [1]], matched: { 1: 9, 2: 3, 3: 1 }, expected: 3 },
    { configs: [], matched: { 1: 9 }, expected: Number.POSITIVE_INFINITY },
  ];
  test.each(table)('$configs with $matched: $expected', ({ configs, matched, expected }) => {
    expect(reachedByQuorum(configsOf(configs), (node) => matched[node] ?? 0)).toBe(expected);
  });
});

describe('vote', () => {
  const table: { configs: number[][]; votes: Record<number, boolean>; expected: VoteResult }[] = [
    { configs: [[1]], votes: {}, expected: 'pending' },
    { configs: [[1]], votes: { 1: true }, expected: 'won' },
    { configs: [[1, 2]], votes: { 1: true }, expected: 'pending' },
    { configs: [[1, 2]], votes: { 1: true, 2: false }, expected: 'lost' },
    { configs: [[1, 2, 3]], votes: { 1: true, 3: true }, expected: 'won' },
    { configs: [[1, 2, 3]], votes: { 1: true, 3: false }, expected: 'pending' },
    { configs: [[1, 2, 3, 4]], votes: { 1: true, 2: true, 3: false }, expected: 'pending' },
    { configs: [[1, 2, 3, 4]], votes: { 1: true, 2: true, 3: false, 4: false }, expected: 'lost' },
    {
      configs: [
        [1, 2, 3],
        [4, 5, 6],
      ],
      votes: { 1: true, 2: true, 4: true },
      expected: 'pending',
    },
    {
      configs: [
        [1, 2, 3],
        [4, 5, 6],
      ],
      votes: { 1: true, 2: true, 4: false, 5: false },
      expected: 'lost',
    },
    { configs: [[1, 2, 3]], votes: { 7: true, 8: true, 9: true }, expected: 'pending' },
  ];
  test.each(table)('$configs with $votes: $expected', ({ configs, votes, expected }) => {
    expect(voteResult(configsOf(configs), (node) => votes[node])).toBe(expected);
  });
});

/** Tries every subset of voters instead of sorting. */
function naiveReached(config: readonly NodeId[], reached: (node: NodeId) => number): number {
  let best = config.length === 0 ? Number.POSITIVE_INFINITY : 0;
  for (let subset = 0; subset < 2 ** config.length; subset += 1) {
    const chosen = config.filter((_, i) => (subset >> i) & 1);
    if (chosen.length * 2 > config.length) best = Math.max(best, Math.min(...chosen.map(reached)));
  }
  return best;
}

/** Tries every combination of the missing votes. */
function naiveVote(config: readonly NodeId[], vote: (node: NodeId) => boolean | undefined): VoteResult {
  const outcomes = new Set<boolean>();
  for (let rest = 0; rest < 2 ** config.length; rest += 1) {
    const granted = config.filter((node, i) => vote(node) ?? ((rest >> i) & 1) === 1).length;
    outcomes.add(config.length === 0 || granted * 2 > config.length);
  }
  if (outcomes.size > 1) return 'pending';
  return outcomes.has(true) ? 'won' : 'lost';
}

function naiveJointVote(configs: Configs, vote: (node: NodeId) => boolean | undefined): VoteResult {
  const each = configs.map((one) => naiveVote(one, vote));
  if (each.includes('lost')) return 'lost';
  return each.includes('pending') ? 'pending' : 'won';
}

/** Every list of this length that consists of these values. */
function lists<T>(values: readonly T[], length: number): T[][] {
  if (length === 0) return [[]];
  return lists(values, length - 1).flatMap((list) => values.map((value) => [...list, value]));
}

describe('every single and joint config of up to four nodes', () => {
  const nodes = [1, 2, 3, 4].map(nodeId);
  const subsets = lists([true, false], nodes.length).map((isIn) => nodes.filter((_, i) => isIn[i]));
  const all = [...lists(subsets, 1), ...lists(subsets, 2)];

  test('commits like the model, for every order of match indexes', () => {
    for (const matched of lists([0, 1, 2, 3], nodes.length)) {
      const reached = (node: NodeId) => matched[node - 1] ?? 0;
      const model = (voters: Configs) => Math.min(...voters.map((one) => naiveReached(one, reached)));
      const wrong = all.find((voters) => reachedByQuorum(voters, reached) !== model(voters));
      expect(wrong, `match indexes ${matched}`).toBeUndefined();
    }
  });

  test('elects like the model, for all granted, refused and missing votes', () => {
    for (const votes of lists([true, false, undefined], nodes.length)) {
      const vote = (node: NodeId) => votes[node - 1];
      const wrong = all.find((voters) => voteResult(voters, vote) !== naiveJointVote(voters, vote));
      expect(wrong, `votes ${votes}`).toBeUndefined();
    }
  });
});

const config = fc.uniqueArray(fc.integer({ min: 1, max: 9 }), { maxLength: 7 });
const configs = fc.array(config, { minLength: 1, maxLength: 2 }).map(configsOf);

test('reachedByQuorum equals a simple implementation', async () => {
  const matched = fc.array(fc.nat(12), { minLength: 10, maxLength: 10 });
  await fc.assert(
    fc.property(configs, matched, (voters, values) => {
      const reached = (node: NodeId) => values[node] ?? 0;
      const expected = Math.min(...voters.map((one) => naiveReached(one, reached)));
      expect(reachedByQuorum(voters, reached)).toBe(expected);
    }),
    { numRuns: 2000 },
  );
});

test('voteResult equals a simple implementation', async () => {
  const votes = fc.array(fc.option(fc.boolean(), { nil: undefined }), { minLength: 10, maxLength: 10 });
  await fc.assert(
    fc.property(configs, votes, (voters, values) => {
      const vote = (node: NodeId) => values[node];
      expect(voteResult(voters, vote)).toBe(naiveJointVote(voters, vote));
    }),
    { numRuns: 2000 },
  );
});

test('two majorities of one config share a voter', () => {
  for (let size = 1; size < 20; size += 1) expect(2 * majority(size)).toBeGreaterThan(size);
});
