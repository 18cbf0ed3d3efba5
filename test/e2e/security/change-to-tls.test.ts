import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { dialAsStranger } from '../../harness/dial.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { WriteStream } from '../../harness/write-stream.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

const TOKEN = randomBytes(32).toString('hex');
const cluster = useCluster();

test(
  'a running cluster changes from plain connections to TLS one node at a time, during writes',
  LONG_ONLY,
  async () => {
    await cluster.form(3, '--cluster_token', TOKEN, '--tls_cluster', 'off');
    const stream = new WriteStream(cluster, 'change');
    for (const mode of [['--tls_cluster', 'both'], []]) {
      for (const id of cluster.ids) {
        await cluster.stop(id);
        await cluster.start(id, '--cluster_token', TOKEN, ...mode);
        const enough = stream.acknowledged.length + 20;
        await waitUntil(() => stream.acknowledged.length >= enough, 'more writes');
      }
    }
    await stream.stop();
    expect(stream.acknowledged.length).toBeGreaterThan(100);
    for (const id of cluster.ids) {
      const outcome = await dialAsStranger({ addr: cluster.node(id).addr, token: TOKEN, ways: [null] });
      expect(outcome).toMatchObject({ type: 'refused', reason: expect.stringMatching(/only over TLS/) });
    }
  },
);
