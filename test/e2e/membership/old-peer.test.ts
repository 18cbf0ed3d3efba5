import { once } from 'node:events';
import { createServer } from 'node:http';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { sendRaw } from '../../harness/raw-socket.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// A fake takes the place of node 3. It behaves like a node whose release is too old for a link.

const OFFER = 'metad-peer/4, metad-peer/3, metad-peer/2';
const STEP = 'upgrade it to 0.11.0 first, or stop all nodes and start them with release';

const cluster = useCluster();

/** The warnings of node 1 that specify the step. */
const warnings = (direction: string): string[] =>
  cluster
    .process(1)
    .log.split('\n')
    .filter((line) => line.includes(STEP) && line.includes(direction) && !line.includes('debug'));

beforeAll(() => cluster.form(3));

test('a member that is too old is logged once, and health specifies the step', async () => {
  const { Ok } = await cluster.metrics(3);
  await cluster.stop(3);
  let dials = 0;
  const fake = createServer((_, response) =>
    response.end(JSON.stringify({ Ok: { ...Ok, release: '0.9.0' } })),
  );
  fake.on('upgrade', ({ headers }, socket) => {
    if (headers['x-metad-node'] === '1') dials += 1;
    socket.on('error', () => undefined).resume();
    socket.end(`HTTP/1.1 426 Upgrade Required\r\nUpgrade: ${OFFER}\r\nContent-Length: 0\r\n\r\n`);
  });
  onTestFinished(() => void fake.close().closeAllConnections());
  await once(fake.listen(cluster.node(3).ports.cluster, '127.0.0.1'), 'listening');

  await waitUntil(() => dials >= 3, 'three dials');
  expect(warnings('dialled')).toHaveLength(1);
  const { output } = await metadctl('check', 'health', ...cluster.endpoints(1));
  expect(output.replace(/\s+/g, ' ')).toContain(`its release is too old for this cluster: ${STEP}`);
});

test.for([
  ['a member', ''],
  ['an invited learner', 'X-Metad-Invited: 1\r\n'],
])('%s that is too old and dials is refused', async ([kind, header]) => {
  const request = `GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: ${OFFER}\r\n${header}\r\n`;
  for (let attempt = 0; attempt < 20; attempt += 1) {
    const reply = await sendRaw(cluster.node(1).ports.cluster, request);
    expect(reply).toMatch(/^HTTP\/1.1 426 /);
    if (kind === 'a member') expect(reply).toContain(STEP);
  }
  // Both kinds have the same reason, so there is one line in all.
  await expect.poll(() => warnings('accepted')).toHaveLength(1);
});
