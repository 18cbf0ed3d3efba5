import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, test } from 'vitest';
import { keySetOf, verified } from '../e2e/identity/verifier.ts';
import { useCluster } from '../harness/cluster.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { sh } from './shell.ts';

// Two tenants have the same address. The test sends what the HAProxy in each tenant's namespace sends to Neutron's handler.

const NEUTRON = 'neutron==29.0.0';
const PYTHON = '/var/cache/metad-tests/neutron';
const SECRET = 'shared-between-neutron-and-metad';
const SCRIPT = '#!/bin/sh\necho Grüße 🔑\n';
const BINARY = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
const USER_DATA = { red: Buffer.from(SCRIPT), blue: gzipSync(SCRIPT), green: BINARY };

const cluster = useCluster();
let ports: number[];

beforeAll(async () => {
  await sh('python3 -m venv "$1" && "$1/bin/pip" install --no-compile "$2" eventlet', PYTHON, NEUTRON);
  cluster.setEnvironment(1, { METAD_NEUTRON_SECRET: SECRET });
  await cluster.form(1);
  for (const [name, bytes] of Object.entries(USER_DATA)) {
    await cluster.manage(1, 'PUT', `/v1/networks/${name}`, { neutron: true });
    const registered = await cluster.manage(1, 'PUT', `/v1/hosts/${name}`, {
      addresses: [`10.0.0.5@${name}`],
      instanceId: `instance-${name}`,
      tenant: `project-${name}`,
      data: { secret: name },
      identity: { audiences: ['vault'] },
      cloudInit: { 'user-data': { base64: bytes.toString('base64') } },
    });
    expect(registered).toMatchObject({ status: 200 });
  }
  await metadctlOk('identity', 'setup', '--issuer', 'https://id.example.com', ...cluster.endpoints(1));
  const config = join(cluster.scratch('neutron'), 'metadata_agent.ini');
  const lines = [
    '[DEFAULT]',
    'nova_metadata_host = 127.0.0.1',
    `nova_metadata_port = ${cluster.node(1).ports.metadata}`,
    `metadata_proxy_shared_secret = ${SECRET}`,
  ];
  writeFileSync(config, lines.join('\n'));
  ports = await cluster.ports(2);
  const args = [join(import.meta.dirname, 'neutron-proxy.py'), config, ...ports.map(String)];
  // Without the environment, Python uses no HTTP proxy.
  const proxy = spawn(`${PYTHON}/bin/python`, args, { env: {}, stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise((resolve, reject) => {
    proxy.stdout.once('data', resolve);
    proxy.once('exit', (code) => reject(new Error(`the proxy ended with code ${code}`)));
  });
  return () => proxy.kill();
}, 900_000);

describe.each(['X-Neutron-Network-ID', 'X-OVN-Network-ID'].map((header, i) => ({ header, i })))(
  'the handler for $header',
  ({ header, i }) => {
    const ask = (
      network: string,
      path: string,
      method = 'GET',
      body: string | null = null,
    ): Promise<Response> =>
      fetch(`http://127.0.0.1:${ports[i]}${path}`, {
        method,
        body,
        headers: { [header]: network, 'X-Forwarded-For': '10.0.0.5', Connection: 'close' },
      });

    test.each([
      ['red', 'blue'],
      ['blue', 'red'],
    ])('gives %s its own data, and not those of %s', async (own, other) => {
      expect(await (await ask(own, '/self/node/secret')).text()).toBe(own);
      expect((await ask(own, `/nodes/${other}/secret`)).status).toBe(404);
      expect(await (await ask(own, '/openstack/latest/meta_data.json')).json()).toMatchObject({
        uuid: `instance-${own}`,
      });
    });

    test('passes on text and binary user-data, and unpacks gzip', async () => {
      const bytesOf = async (network: string) =>
        Buffer.from(await (await ask(network, '/openstack/latest/user_data')).arrayBuffer());
      expect(String(await bytesOf('red'))).toBe(SCRIPT);
      expect(String(await bytesOf('blue'))).toBe(SCRIPT);
      expect(await bytesOf('green')).toEqual(BINARY);
    });

    test.each(['red', 'blue'])('gives %s its own identity token', async (own) => {
      const token = await (await ask(own, '/identity/token', 'POST', '{"audience": "vault"}')).text();
      expect(verified(token, await keySetOf(cluster, 1))).toMatchObject({ name: own, network: own });
      expect((await ask(own, '/identity/token', 'POST', '{"audience": "aws"}')).status).toBe(403);
    });

    test('passes on refusals', async () => {
      expect((await ask('unknown', '/self')).status).toBe(404);
      expect((await ask('red', '/latest/api/token', 'PUT')).status).toBe(404);
      expect((await ask('red', '/self', 'DELETE')).status).toBe(404);
    });
  },
);
