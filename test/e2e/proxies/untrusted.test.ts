import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';

const cluster = useCluster();

test('X-Forwarded-For from an untrusted peer is refused, counted, and logged a few times', async () => {
  await cluster.form(1, '--trusted_proxies', '192.0.2.1');
  await cluster.manage(1, 'PUT', '/v1/data', { proxy: 'proxy', guest: 'guest' });
  await cluster.manage(1, 'PUT', '/v1/mapping', {
    '127.0.0.1': { name: '/proxy' },
    '192.0.2.7': { name: '/guest' },
  });
  for (let count = 0; count < 30; count += 1)
    expect(await cluster.metadata(1, '/self/name?wait=true&prev_version=1', '192.0.2.7')).toMatchObject({
      status: 403,
      text: expect.stringContaining('--trusted_proxies'),
    });

  expect((await cluster.manage(1, 'GET', '/metrics')).text).toMatch(
    /^metad_forwarded_for_ignored_total 30$/m,
  );
  await cluster.stop(1);
  expect(
    cluster
      .process(1)
      .log.match(/cannot identify the client of a request from 127\.0\.0\.1.*--trusted_proxies/g),
  ).toHaveLength(10);
});
