import { expect, test } from 'vitest';
import { describeSurvey, type NodeFacts } from '../../../src/cluster/plans/facts.ts';
import { planRestore } from '../../../src/cluster/plans/restore-plan.ts';
import { nodeOf, World } from '../../support/machine-model.ts';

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

test.for([
  {
    kind: 'a later term and fewer versions',
    node: { version: 15, lastTerm: 3 },
    backup: {},
    loss: 'later term',
  },
  {
    kind: 'a later term, against uncommitted writes',
    node: { lastTerm: 3 },
    backup: { hasUncommitted: true },
    loss: 'later term',
  },
  { kind: 'only a later election', node: { lastTerm: 3 }, backup: {}, loss: null },
  { kind: 'older data', node: { version: 15, lastTerm: 1 }, backup: {}, loss: null },
  { kind: 'a quarantine', node: { version: 15, lastTerm: 1 }, isBarred: true, backup: {}, loss: 'only copy' },
])('the warning about a node with $kind', ({ node, isBarred = false, backup, loss }) => {
  const first = healthy.nodes[0] as NodeFacts;
  const data = first.data && { ...first.data, version: 22, ...node };
  const nodes = [{ ...first, runs: false, links: null, isBarred, data }];
  const facts = { cluster: 'c0', version: 22, term: 2, ...backup };
  const { losses } = planRestore({ ...healthy, nodes }, { ...request, backup: facts });
  expect(losses).toEqual(loss === null ? [] : [expect.stringContaining(loss)]);
});
