import { expect, test } from 'vitest';
import type { ClusterView } from '../../../../operator-shared/src/cluster-view.ts';
import type { NodeFacts, Survey } from '../../../src/cluster/plans/facts.ts';
import {
  chooseNodes,
  planRenewal,
  planReplacement,
  planUpgrade,
} from '../../../src/cluster/plans/upkeep-plans.ts';
import { nodeOf, World } from '../../support/machine-model.ts';

const VOTERS = ['m1', 'm2', 'm3'];
const record = { cluster: 'c0', nodes: VOTERS.map(nodeOf) };

/** Three voters that run, with these changes to the first ones. */
function surveyWith(...changes: readonly Partial<NodeFacts>[]): Survey {
  const survey = new World(VOTERS).survey(VOTERS, { record, oldToken: null });
  return { ...survey, nodes: survey.nodes.map((node, at) => ({ ...node, ...changes[at] })) };
}

test.for([
  { dead: 3, risks: [expect.stringMatching(/^Node 2 is healthy, but will be removed.*node 3/)] },
  { dead: 2, risks: [] },
  { dead: null, risks: [] },
])('replacing node 2 asks only if another voter is dead: $dead', ({ dead, risks }) => {
  const members = record.nodes.map(({ id }) => ({ id, isVoter: true, isWorking: id !== dead, damage: null }));
  const view = { members, voters: [1, 2, 3], asked: { cluster: 'c0' } } as unknown as ClusterView;
  expect(planReplacement(surveyWith(), { old: nodeOf('m2'), node: nodeOf('m4') }, view).risks).toEqual(risks);
});

test('a package on hold refuses only the upgrade of its machine', () => {
  const survey = surveyWith({ isHeld: true });
  const chosen = chooseNodes(survey, [], record);
  const request = { chosen, release: '9.0.0', leader: 2, healthy: [1, 2, 3] };
  expect(() => planUpgrade(survey, { ...request, outdated: chosen })).toThrow('m1: the package is on hold');
  expect(
    planUpgrade(survey, { ...request, outdated: chosen.slice(1) }).due.map(({ node }) => node.id),
  ).toEqual([3, 2]);
});

test('renew starts no old node beside a later cluster, even if nothing marks it as retired', () => {
  const data = { cluster: 'c1', version: 2 ** 40, unapplied: 0, configs: [[1]], members: [nodeOf('m1')] };
  const stopped = { runs: false, links: null };
  const survey = surveyWith({ ...stopped, data }, stopped, stopped);
  expect(() => planRenewal(survey, ['m2', 'm3'], record)).toThrow(
    'another cluster with the same keys is at m1',
  );
  expect(planRenewal(survey, ['m1'], record).risks).toEqual([]);
});
