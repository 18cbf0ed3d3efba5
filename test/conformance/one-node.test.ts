import { beforeAll, describe, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import { loadCases } from './case-format.ts';
import { Nodes } from './nodes.ts';
import { replayCase } from './replay.ts';

const cluster = useCluster();
let nodes: Nodes;

beforeAll(async () => {
  // A single node is never behind, so a request for a future version need not wait long.
  await cluster.form(1, '--catch_up_wait', '1s');
  nodes = new Nodes([cluster.node(1).ports]);
});

/** Only before a release. In `npm test` three nodes run all cases. */
describe('on one node', LONG_ONLY, () => {
  test.for(loadCases().map((each) => [each.name, each] as const))('%s', ([, each]) =>
    replayCase(each, nodes),
  );
});
