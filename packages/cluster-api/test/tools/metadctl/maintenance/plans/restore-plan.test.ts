import { expect, test } from 'vitest';
import { describeSurvey, type NodeFacts } from '../../../../../src/tools/metadctl/maintenance/plans/facts.ts';
import { planRestore } from '../../../../../src/tools/metadctl/maintenance/plans/restore-plan.ts';
import { nodeOf, World } from '../../../../support/machine-model.ts';

const VOTERS = ['m1', 'm2', 'm3'];
const record = { cluster: 'c0', nodes: VOTERS.map(nodeOf) };
const request = { record, voters: ['m4'], backup: undefined, restored: undefined, isForced: true };
const healthy = new World(VOTERS).survey([], { record, oldToken: null });

test.for([
  { kind: 'a second address', machine: 'm1', retire: VOTERS },
  { kind: 'a load balancer', machine: undefined, retire: VOTERS },
  { kind: 'a clone', machine: 'other', retire: [...VOTERS, 'twin'] },
])('each machine is listed and retired once, with $kind', ({ machine, retire }) => {
  const survey = {
    ...healthy,
    addresses: [...VOTERS, 'twin'],
    nodes: [...healthy.nodes, { ...(healthy.nodes[0] as NodeFacts), address: 'twin', machine }],
    unreached: new Map(machine ? [] : [['twin', 'no route']]),
  };
  expect(describeSurvey(survey)).toHaveLength(retire.length);
  expect(planRestore(survey, request)).toMatchObject({ retire, notRetired: [] });
});

test.for([
  { barred: ['m2'], advice: expect.stringContaining('start the stopped nodes at m1, m3.') },
  { barred: VOTERS, advice: null },
])('no advice starts the quarantined $barred', ({ barred, advice }) => {
  const nodes = healthy.nodes.map((node) => ({
    ...node,
    runs: false,
    links: null,
    isBarred: barred.includes(node.address),
  }));
  expect(planRestore({ ...healthy, nodes }, request).advice).toEqual(advice);
});
