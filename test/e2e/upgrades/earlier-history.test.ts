import { expect, test } from 'vitest';
import { isLong } from '../../effort.ts';
import { useCluster } from '../../harness/cluster.ts';
import { buildRelease, whyNoReleases } from '../../harness/earlier-releases.ts';
import { METAD } from '../../harness/script-process.ts';
import { LONG_RUN, skipFor } from '../../skips.ts';

const cluster = useCluster();
const WITH_RELEASES = { ...skipFor(isLong ? whyNoReleases() : LONG_RUN), timeout: 10 * 60_000 };

test('changes can be followed once one node of 0.7.0 is upgraded', WITH_RELEASES, async () => {
  for (const id of [1, 2, 3]) {
    await cluster.add(id);
    cluster.install(id, buildRelease('0.7.0'));
  }
  await cluster.form(3);
  const writer = cluster.client([1]);
  const { version } = await writer.data.merge('/a', 'old');
  await expect(cluster.client().follow().next()).rejects.toMatchObject({ kind: 'notFound' });

  await cluster.stop(3);
  cluster.install(3, METAD);
  await cluster.start(3);
  const events = cluster.client().follow('/a', { from: version - 1 });
  expect((await events.next()).value).toMatchObject({ version, changed: [{ after: 'old' }] });

  // The follower waits for its only new node.
  const next = events.next();
  expect(await cluster.stop(3)).toMatchObject({ code: 0 });
  await writer.data.merge('/a', 'new');
  await cluster.start(3);
  expect((await next).value).toMatchObject({ changed: [{ after: 'new' }] });
});
