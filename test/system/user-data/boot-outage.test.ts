import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, NETWORKS_EXAMPLE, startProxy } from '../../harness/example-proxy.ts';
import { addGateways, buildFleet, GuestFleet, macOf } from '../../harness/guest-fleet.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { CLOUD_IMAGE, debianRoot, install } from '../debian.ts';

// Only cloud-init's reader runs, which asks nothing but the loopback URL that it gets.

const READER = readFileSync(join(import.meta.dirname, 'read-openstack.py'), 'utf8');
const GUEST = '127.0.1.1';
const USER_DATA = '#!/bin/true';
/** Longer than six tries that fail at once. */
const OUTAGE_MS = 15_000;

/** Starts a node behind a relay and each example proxy. Returns their ports by name. */
async function serve(cluster: Cluster): Promise<Map<string, number>> {
  const tls = await writeManageCertificate(cluster.scratch('tls'));
  await cluster.add(1, '--trusted_proxies', '127.0.0.1', ...tls.flags);
  await cluster.start(1);
  const documents = {
    'networks/red': { proxies: ['127.0.0.1'] },
    'hosts/web': {
      addresses: [GUEST, `${GUEST}@red`],
      macs: [`${macOf(0)}@lan`],
      cloudInit: { 'user-data': USER_DATA },
    },
  };
  for (const [path, body] of Object.entries(documents))
    await waitUntil(async () => (await cluster.manage(1, 'PUT', `/v1/${path}`, body)).status === 200, path);

  const node = cluster.node(1).ports;
  const gateway = { keys: await addGateways(node.manage, 1), ca: readFileSync(tls.ca, 'utf8') };
  const relay = new GuestFleet(await buildFleet(), { ...gateway, nodes: [node], guests: 0 });
  onTestFinished(() => relay[Symbol.dispose]());
  await waitUntil(async () => (await relay.report()).states.current === 1, 'the relay');
  const ports = new Map([['relay', await relay.listen(macOf(0))]]);
  for (const example of [...EXAMPLES, NETWORKS_EXAMPLE]) {
    const { port, stop } = await startProxy(example, cluster);
    onTestFinished(stop);
    ports.set(example.file, port);
  }
  return ports;
}

function startReader(root: string, port: number) {
  const child = spawn('chroot', [root, 'python3', '-B', '-c', READER, `http://127.0.0.1:${port}`, GUEST], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { PATH: '/usr/sbin:/usr/bin' },
  });
  onTestFinished(() => void child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { nextLine: async () => (await lines.next()).value, resume: () => child.stdin.end() };
}

describe.each(['bookworm', 'trixie'])('the cloud-init of %s', (suite) => {
  const cluster = useCluster();
  test('gets its user-data although the only node is killed after meta_data.json', async () => {
    await install('nginx', 'haproxy');
    const root = await debianRoot(suite, CLOUD_IMAGE);
    const readers = [...(await serve(cluster))].map(([name, port]) => ({ name, ...startReader(root, port) }));
    for (const { name, nextLine } of readers) expect(await nextLine(), name).toBe('paused');

    await cluster.kill9(1);
    for (const { resume } of readers) resume();
    await sleep(OUTAGE_MS);
    await cluster.start(1);
    for (const { name, nextLine } of readers) expect.soft(await nextLine(), name).toBe(USER_DATA);
  });
});
