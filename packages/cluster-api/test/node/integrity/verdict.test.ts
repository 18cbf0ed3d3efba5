import { type Membership, nodeId } from '@metad/raft-core';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decide, type Evidence } from '../../../src/node/integrity/verdict.ts';

function membershipOf(configs: number[][], size: number): Membership {
  const nodes = Array.from(
    { length: size },
    (_, at) => [nodeId(at + 1), { addr: `node-${at + 1}:1` }] as const,
  );
  return { configs: configs.map((config) => config.map(nodeId)), nodes: new Map(nodes) };
}

/** A word for each node: its hash, `-` for no report, `a<2` for an unconfirmed copy of node 2. Learners follow `|`. */
function evidenceOf(text: string, trusted: number | null = null): Evidence {
  const words = text.split(/[ |]+/);
  const voters =
    text
      .split(' | ')[0]
      ?.split(' ')
      .map((_, at) => at + 1) ?? [];
  const reports = words.flatMap((word, at) => {
    const [hash = '', source] = word.split('<');
    return word === '-'
      ? []
      : [[nodeId(at + 1), { hash, copyOf: source ? nodeId(Number(source)) : null }] as const];
  });
  return {
    membership: membershipOf([voters], words.length),
    reports: new Map(reports),
    trusted: trusted === null ? null : nodeId(trusted),
  };
}

const shown = (evidence: Evidence) => {
  const { result, nodes } = decide(evidence);
  return `${result}: ${[...nodes.values()].join(' ')}`;
};

test.for([
  ['a a a', 'equal: agrees agrees agrees'],
  ['a a -', 'equal: agrees agrees absent'],
  ['a - - | a a', 'incomplete: unconfirmed absent absent unconfirmed unconfirmed'],
  ['a', 'alone: agrees'],
  ['corrupt', 'disputed: disputed'],
  ['a | b', 'disputed: agrees disputed'],
  ['a | a b', 'disputed: agrees agrees disputed'],
  ['a | corrupt', 'outvoted: agrees outvoted'],
  ['a a | b', 'outvoted: agrees agrees outvoted'],
  ['a b', 'disputed: disputed disputed'],
  ['b a a', 'outvoted: outvoted agrees agrees'],
  ['a a corrupt', 'outvoted: agrees agrees outvoted'],
  ['corrupt corrupt corrupt', 'disputed: disputed disputed disputed'],
  ['corrupt corrupt a', 'disputed: disputed disputed disputed'],
  ['a b c', 'disputed: disputed disputed disputed'],
  ['a b - | b b b', 'disputed: disputed disputed absent disputed disputed disputed'],
  ['a a a | b b b b', 'outvoted: agrees agrees agrees outvoted outvoted outvoted outvoted'],
  ['a a absent', 'equal: agrees agrees absent'],
  ['b a b<1', 'disputed: disputed disputed disputed'],
  ['a - a<1', 'incomplete: unconfirmed absent unconfirmed'],
  ['b a a<1', 'outvoted: outvoted agrees agrees'],
  ['a a<1 a<1', 'equal: agrees agrees agrees'],
  ['b c a a a<1', 'disputed: outvoted disputed agrees agrees agrees'],
])('%s is %s', ([text = '', expected]) => {
  expect(shown(evidenceOf(text))).toBe(expected);
});

test.for([
  ['a b b', 'outvoted: agrees outvoted outvoted'],
  ['- b b', 'incomplete: absent unconfirmed unconfirmed'],
  ['corrupt b b', 'disputed: disputed disputed disputed'],
])('with trust in node 1, %s is %s', ([text = '', expected]) => {
  expect(shown(evidenceOf(text, 1))).toBe(expected);
});

test('while the voters change, both sets must agree', () => {
  const membership = membershipOf(
    [
      [1, 2, 3],
      [3, 4, 5],
    ],
    5,
  );
  expect(decide({ ...evidenceOf('a a b b b'), membership }).result).toBe('disputed');
  expect(decide({ ...evidenceOf('a a b a a'), membership }).nodes.get(nodeId(3))).toBe('outvoted');
});

const node = fc.integer({ min: 1, max: 7 });
const stories = fc.record({
  voters: fc.uniqueArray(node, { minLength: 1 }),
  events: fc.array(fc.tuple(fc.constantFrom('flip', 'corrupt', 'copy'), node, node), { maxLength: 10 }),
  arrivals: fc.shuffledSubarray([1, 2, 3, 4, 5, 6, 7]),
});

test('no damage and no copying outvotes an intact node, and no later report takes back a verdict', async () => {
  await fc.assert(
    fc.property(stories, ({ voters, events, arrivals }) => {
      const rows = new Map(arrivals.map((id) => [id, { hash: 'intact', copyOf: null as number | null }]));
      for (const [at, [event, id, source]] of events.entries()) {
        const [own, other] = [rows.get(id), rows.get(source)];
        if (own === undefined || other === undefined) continue;
        if (event !== 'copy') own.hash = event === 'flip' ? `damage ${at}` : 'corrupt';
        // A snapshot only goes to a node that is new or far behind, and so has not been a source yet.
        else if (id !== source && ![...rows.values()].some(({ copyOf }) => copyOf === id))
          rows.set(id, { hash: other.hash, copyOf: source });
      }
      const reports = new Map();
      const final = new Map<number, string>();
      for (const [id, report] of rows) {
        reports.set(id, report);
        for (const [other, verdict] of decide({
          membership: membershipOf([voters], 7),
          reports,
          trusted: null,
        }).nodes) {
          expect(verdict).toBe(final.get(other) ?? verdict);
          if (verdict === 'agrees' || verdict === 'outvoted') final.set(other, verdict);
          if (voters.includes(other) && rows.get(other)?.hash === 'intact')
            expect(verdict).not.toBe('outvoted');
        }
      }
    }),
    { numRuns: 1000 },
  );
});
