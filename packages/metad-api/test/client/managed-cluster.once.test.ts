import { describe, expect, onTestFinished, test } from 'vitest';
import { type ManagedCluster, MetadManageClient } from '../../src/client/index.ts';
import { failure, IN_ORDER, refuse, StubNode } from '../support/client-stub.ts';

// These changes have no idempotency key, and a second one would have an effect of its own.

describe.each<[string, (cluster: ManagedCluster) => Promise<unknown>]>([
  ['an invitation', (cluster) => cluster.invite()],
  ['a transfer to any voter', (cluster) => cluster.transferLeader(null)],
])('%s', (_, change) => {
  async function after(status: number) {
    const first = await StubNode.start((_, response) => refuse(response, status));
    const second = await StubNode.start((_, response) => response.end('{"Ok":{"id":"a","invitation":"b"}}'));
    const client = new MetadManageClient({ endpoints: [first.url, second.url], ...IN_ORDER });
    onTestFinished(() => client.close());
    return { cluster: client.cluster, repeated: second.received };
  }

  test('is not repeated after an unknown outcome', async () => {
    const { cluster, repeated } = await after(504);
    expect(await failure(change(cluster))).toMatchObject({ kind: 'unknownOutcome' });
    expect(repeated).toEqual([]);
  });

  test('is repeated after a node has done nothing', async () => {
    const { cluster, repeated } = await after(503);
    await change(cluster);
    expect(repeated).toHaveLength(1);
  });
});
