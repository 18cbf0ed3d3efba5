import { beforeAll, describe, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { loadCases } from './case-format.ts';
import { testDocument } from './metad-document.ts';
import { Nodes } from './nodes.ts';
import { replayCase } from './replay.ts';

const cluster = useCluster();
let nodes: Nodes;

beforeAll(async () => {
  await cluster.form(3);
  nodes = new Nodes(cluster.ids.map((id) => cluster.node(id).ports));
});

testDocument(cluster);

describe('on three nodes, with each request to the next one', () => {
  test.for(loadCases().map((each) => [each.name, each] as const))('%s', ([, each]) =>
    replayCase(each, nodes),
  );
});
