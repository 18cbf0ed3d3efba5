import { createHmac } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const PATH = '/self/node/secret';
const [FIRST, SECOND] = ['first-secret-of-neutron', 'second-secret-of-neutron'];
const FORWARDED = { 'X-Metad-Network': 'red', 'X-Forwarded-For': '10.0.0.5' };

async function secretAt(port: number, headers: Record<string, string> = {}): Promise<string | number> {
  const { status, text } = await send({ port, path: PATH, headers });
  return status === 200 ? text : status;
}

async function tokenAt(port: number): Promise<Record<string, string>> {
  const headers = { 'X-Metad-Token-TTL-Seconds': '600' };
  return { 'X-Metad-Token': (await send({ port, method: 'PUT', path: '/latest/api/token', headers })).text };
}

function signedWith(secret: string): Record<string, string> {
  const signature = createHmac('sha256', secret).update('vm').digest('hex');
  return { 'X-Instance-ID': 'vm', 'X-Instance-ID-Signature': signature };
}

test('listeners, proxies and Neutron name the network, also after a reload and a restore', async () => {
  const [red = 0, blue = 0, green = 0] = await cluster.ports(3);
  const folder = cluster.scratch('networks');
  const [file, backup] = [join(folder, 'secret'), join(folder, 'backup')];
  writeFileSync(file, FIRST, { mode: 0o600 });
  const listeners = Object.entries({ red, blue, green }).map(([name, port]) => `${name}=127.0.0.1:${port}`);
  const flags = ['--network_listen', listeners.join(), '--neutron_secret_file', file, '--log_level', 'debug'];
  await cluster.form(1, ...flags);
  for (const [path, body] of Object.entries({
    'networks/red': { proxies: ['127.0.0.1'], neutron: true },
    'networks/green': { session: 'required' },
    'hosts/red': { addresses: ['127.0.0.1@red'], data: { secret: 'red' } },
    'hosts/blue': { addresses: ['127.0.0.1@blue'], data: { secret: 'blue' }, session: 'required' },
    'hosts/vm': { addresses: ['10.0.0.5@red'], data: { secret: 'vm' }, instanceId: 'vm' },
  }))
    expect(await cluster.manage(1, 'PUT', `/v1/${path}`, body)).toMatchObject({ status: 200 });

  const expectTenants = async (id: number): Promise<void> => {
    const { metadata } = cluster.node(id).ports;
    const signed = signedWith(readFileSync(file, 'utf8'));
    expect(await Promise.all([metadata, red, blue, green].map((port) => secretAt(port)))).toEqual([
      404,
      'red',
      401,
      401,
    ]);
    expect(await secretAt(blue, await tokenAt(blue))).toBe('blue');
    expect([await secretAt(metadata, FORWARDED), await secretAt(metadata, signed)]).toEqual(['vm', 'vm']);
    // Here, 127.0.0.1 is a tenant's address, and no proxy.
    expect([await secretAt(red, FORWARDED), await secretAt(red, signed)]).toEqual([403, 403]);
  };
  await expectTenants(1);

  const node = cluster.process(1);
  writeFileSync(file, SECOND);
  node.signal('SIGHUP');
  await waitUntil(
    async () => (await secretAt(cluster.node(1).ports.metadata, signedWith(FIRST))) === 403,
    'the reload',
  );
  await waitUntil(() => node.log.includes('is not signed with neutron_secret'), 'the warning');
  await expectTenants(1);
  await expect.poll(() => node.log).toContain('"client":"127.0.0.1@blue"');
  expect(node.log).not.toContain('secret-of-neutron');

  const old = await tokenAt(blue);
  await metadctlOk('backup', backup, ...cluster.endpoints(1));
  await cluster.stop(1);
  await cluster.add(2);
  await cluster.start(2, '--trust_backup', '--restore', backup, ...flags);
  await expectTenants(2);
  expect(await secretAt(blue, old)).toBe(401);
});
