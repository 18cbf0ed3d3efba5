import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';

const LEARNER = 11;

const cluster = useCluster();

test('health lists an invited learner that does not trust the proxy of the voters', async () => {
  await cluster.form(1, '--trusted_proxies', '127.0.0.1');
  const run = async (line: string) => (await metadctl(...line.split(' '), ...cluster.endpoints(1))).output;
  await cluster.addInvited(
    LEARNER,
    (await run('member invite -o value')).trim(),
    '--trusted_proxies',
    '192.0.2.1',
  );
  await cluster.start(LEARNER);
  await expect
    .poll(() => run('check health'), { timeout: 30_000 })
    .toContain(
      `127.0.0.1 on node 1; xff is on with trusted_proxies 192.0.2.1 on node ${cluster.idOf(LEARNER)}`,
    );
  expect(await cluster.metadata(LEARNER, '/self', '10.0.0.5')).toMatchObject({
    status: 403,
    text: expect.stringContaining('--trusted_proxies'),
  });
});
