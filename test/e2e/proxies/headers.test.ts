import { once } from 'node:events';
import http from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle, NETWORKS_EXAMPLE, startProxy } from '../../harness/example-proxy.ts';
import { json, send } from '../../harness/http.ts';

const cluster = useCluster();

test.for([...EXAMPLES, NETWORKS_EXAMPLE])(
  '$file passes on no network, instance or tenant that a guest names',
  async (example, { skip }) => {
    const obstacle = findObstacle(example);
    if (obstacle !== null) skip(obstacle);
    const [port = 0] = await cluster.ports(1);
    const echo = http.createServer(({ headers }, response) => response.end(JSON.stringify(headers)));
    await once(echo.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => echo.close().closeAllConnections());
    const proxy = await startProxy(example, cluster, [port]);
    onTestFinished(() => proxy.stop());

    const names = ['X-Metad-Network', 'x-instance-id', 'X-Instance-ID-Signature', 'X-TENANT-ID'];
    const headers = Object.fromEntries(names.map((name) => [name, ['claimed', 'claimed again']]));
    const reply = await send({ port: proxy.port, path: '/', from: '127.0.1.1', headers });
    expect(reply.text).not.toContain('claimed');
    expect(json(reply)).toMatchObject({
      'x-forwarded-for': '127.0.1.1',
      ...(example === NETWORKS_EXAMPLE && { 'x-metad-network': 'red' }),
    });
  },
);
