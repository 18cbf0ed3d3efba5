import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(3));

test('every node previews beside writes, and adds nothing to its log or its state', async () => {
  const { version } = await cluster.client().data.merge('/gone', 'old');
  const logged = await cluster.converged();
  const rounds = Array.from({ length: 5 }, (_, i) => i);
  await Promise.all(
    cluster.ids.flatMap((id) => {
      const client = cluster.client([id]);
      const previewing = async () => {
        for (const _ of rounds) {
          const previews = [
            client.dryRun.undo(version),
            client.dryRun.batch({ do: [{ delete: '/v1/data/gone' }] }),
          ];
          for (const preview of await Promise.all(previews))
            expect(preview?.changes).toEqual([{ kind: 'data', path: '/gone', before: 'old', after: null }]);
        }
      };
      const writing = async () => {
        for (const round of rounds) await client.data.merge(`/written/${id}/${round}`, 'x');
      };
      return [previewing(), writing()];
    }),
  );
  expect(await cluster.converged()).toBeGreaterThanOrEqual(logged + 15);
  for (const id of cluster.ids) {
    const { changes, to } = await cluster.client([id]).diff({ from: version });
    expect([to, changes.length]).toEqual([version + 15, 15]);
  }
});

test('of two operators who give one name to two networks at once, one is warned', async () => {
  const writes = ['red', 'blue'].map((network, i) =>
    cluster.client([i + 1]).hosts.put('web', { addresses: [`10.0.0.5@${network}`], tenant: network }),
  );
  const [, second] = (await Promise.all(writes)).sort((a, b) => a.version - b.version);
  expect(second?.warnings).toContainEqual(expect.stringContaining('the host "web" exists'));
});
